/** When the controller starts a split or merge. */

import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { AutoSplit } from '../../../server/cluster/controller/resharding/autosplit.ts'
import type { TableChange, Tables } from '../../../server/cluster/state/database.ts'
import type { Leaders } from '../../../server/cluster/state/leaders.ts'
import { PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { nodeKey } from '../../../server/cluster/state/records.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'

const replica = { state: 'following' as const, applied: 1, end: 1 }

/** Creates a table with partitions of 10 and 20 GB. `room` is each replica's free disk space. */
async function given(
  t: ExecutionContext,
  room: Record<string, (number | undefined)[]>,
  record = table(),
  bytes = [10e9, 20e9],
  largeBytes = 0,
  splitBytes = 1e9,
) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  const puts = Object.keys(room).map(node => ({
    key: nodeKey(node),
    value: JSON.stringify({ node, protocol: PROTOCOL }),
  }))
  await metadata.commit({ guards: [], puts })
  const split: string[][] = []
  const change = async (_: string, change: TableChange) => {
    const changed = change(record, 1)
    split.push(changed.resharding!.parents)
    return changed
  }
  const place = (id: string) => record.partitions.findIndex(slice => slice.id === id)
  const statistics = (id: string) => ({
    items: 1,
    bytes: bytes[place(id)] ?? 0,
    largeBytes,
    local: {},
    heat: { requests: 0 },
  })
  const growth = new AutoSplit(
    {
      ...{ metadata, clock, random: systemRandom, logger: silent },
      tables: { list: () => [record.name], find: () => record, change } as unknown as Tables,
      leaders: { find: (id: string) => ({ statistics: () => statistics(id) }) } as unknown as Leaders,
      placement: onOneNode('a', 1),
      reporters: {
        report: async ({ node }) =>
          record.partitions.map(({ id }, i) => ({ ...replica, partition: id, bytes: bytes[i]!, room: room[node]![i] })),
      },
    },
    { splitBytes, splitRate: 0, idleMs: 0 },
  )
  const [small, large] = record.partitions.map(({ id }) => [id])
  return { growth, split, small, large }
}

test('the largest partition whose nodes have room for twice its size is split', async t => {
  const none = [undefined, undefined]
  const room = { a: none, b: [100e9, 100e9], c: [19e9, 39e9] }
  const { growth, split, small, large } = await given(t, room)
  await growth.check()
  t.deepEqual(split, [])
  room.c = [21e9, 39e9]
  await growth.check()
  t.deepEqual(split, [small])
  room.c = [21e9, 41e9]
  await growth.check()
  t.deepEqual(split, [small, large])
})

test('a small table is merged unless it has a stream, which does not keep its index from being merged', async t => {
  const plain = table({ globalIndexes: [globalIndex('g', { partitions: cut(2) })] })
  const streamed = { ...plain, stream: { viewType: 'KEYS_ONLY' as const } }
  for (const [record, { partitions }] of [
    [plain, plain],
    [streamed, plain.globalIndexes[0]!],
  ] as const) {
    const { growth, split } = await given(t, {}, record, [1, 1])
    await growth.check()
    t.deepEqual(split, [partitions.map(({ id }) => id)])
  }
})

test('a partition is split at 2 GiB of large items', async t => {
  for (const [largeBytes, splits] of [
    [2.1e9, 0],
    [2.2e9, 1],
  ] as const) {
    const { growth, split } = await given(t, {}, table(), [3e9, 3e9], largeBytes, 10e9)
    await growth.check()
    t.is(split.length, splits)
  }
})
