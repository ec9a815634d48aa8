/** Partitions move between the processes of one storage node. */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { leaderKey, partitionKey } from '../../../server/cluster/state/records.ts'
import { LeaderKey } from '../../../server/cluster/storage-node/leadership/leader-key.ts'
import { PartitionRates, planMoves } from '../../../server/main/workers/partition-balance.ts'
import { PartitionOwners } from '../../../server/main/workers/partition-owners.ts'
import { MemoryLogStore } from '../../../server/ports/log/memory.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import fc from '../../helpers/fast-check.ts'
import { tempFolder } from '../../helpers/temp.ts'
import { ID, startHost } from './host.ts'

const RECORD = { key: partitionKey(ID), value: JSON.stringify({ id: ID, tableId: ID, replicas: ['local'] }) }

async function twoProcesses(t: ExecutionContext) {
  const [folder, logs] = [await tempFolder(t), new MemoryLogStore()]
  const metadata = new LocalMetadata(':memory:', systemRandom)
  await metadata.commit({ guards: [], puts: [RECORD] })
  const [main, child] = [await startHost(folder, metadata, logs), await startHost(folder, metadata, logs, 1)]
  t.teardown(() => Promise.all([main.close(), child.close()]))
  return { folder, metadata, main: main.host, child: child.host, mainLease: main.leaseKeeper.lease! }
}

test('a partition and its leadership move to a child and back', async t => {
  const { metadata, main, child } = await twoProcesses(t)
  for (const [from, to] of [
    [main, child],
    [child, main],
  ] as const) {
    const { epoch } = from.leader(ID)!
    t.true(await from.release(ID))
    t.is(await metadata.get(leaderKey(ID)), undefined)
    await metadata.commit({ guards: [], puts: [RECORD] })
    await to.adopt([ID])
    await until(() => to.leader(ID) !== undefined)
    t.is(to.leader(ID)!.epoch, epoch + 1)
    t.deepEqual(from.report(), [])
  }
})

test('a partition that is deleted during its move leaves no file', async t => {
  const { folder, metadata, main, child } = await twoProcesses(t)
  await main.release(ID)
  writeFileSync(join(folder, `${ID}.db.1.outgoing`), '')
  await metadata.commit({ guards: [], deletes: [RECORD.key] })
  await child.adopt([ID])
  t.deepEqual([readdirSync(folder), child.report()], [[], []])
})

test('a leader key that the former owner takes late is freed', async t => {
  const { metadata, main, child, mainLease } = await twoProcesses(t)
  await main.release(ID)
  t.true(await new LeaderKey(metadata, 'local', ID).take(mainLease, undefined))
  await child.adopt([ID])
  await until(() => child.leader(ID) !== undefined)
})

test('a partition has one owner when a child ends during its move', async t => {
  for (const ending of ['from', 'to'] as const) {
    const adopted: string[] = []
    const owner = (name: string) => ({
      release: async () => true,
      adopt: async (partitions: string[]) => void adopted.push(...partitions.map(() => name)),
    })
    const [main, children] = [owner('main'), { from: owner('from'), to: owner('to') }]
    const owners = new PartitionOwners(main, systemClock)
    for (const child of Object.values(children)) owners.add(child, {} as never)
    await owners.move(ID, children.from)
    await Promise.all([owners.move(ID, children.to), owners.remove(children[ending])])
    t.deepEqual(adopted, ['from', 'main'])
    t.is(owners.ownerOf(ID), main)
  }
})

/** Returns each partition's process once no more moves are planned. */
function settle(rates: number[], processes: number[], owners = rates.map(() => 0)): number[] {
  for (let round = 0; round < 10; round++) {
    const moves = planMoves(
      rates.map((rate, i) => ({ partition: String(i), owner: owners[i]!, rate })),
      processes,
    )
    if (moves.length === 0) return owners
    for (const { partition, to } of moves) owners[Number(partition)] = to
  }
  throw new Error('the partitions keep moving')
}

test('busy partitions are spread, and a single one stays in place', t => {
  t.deepEqual(settle([9000, 9000, 0, 0], [0, 1]).slice(0, 2), [1, 0])
  t.is(settle([9000, 0, 0, 0], [0, 1])[0], 0)
  t.deepEqual(settle([0, 0, 0], [0, 1, 2]), [1, 2, 0])
})

test('steady loads settle, and a removed process keeps no partition', t => {
  const rates = fc.array(fc.nat(30_000), { maxLength: 60, size: 'max' })
  fc.assert(
    fc.property(rates, fc.integer({ min: 2, max: 16 }), (rates, count) => {
      const processes = [...Array(count).keys()]
      return !settle(rates, processes.slice(0, -1), settle(rates, processes)).includes(count - 1)
    }),
    { numRuns: 1000 },
  )
  t.pass()
})

test('rates count calls and entries, but not the position of a replica that opens', t => {
  const rates = new PartitionRates()
  rates.sample(Object.entries({ leader: 5, follower: 5, opening: 0 }), 1)
  rates.calls.add('leader', 600)
  rates.sample(Object.entries({ leader: 5, follower: 605, opening: 1e6 }), 2)
  t.deepEqual([rates.total, rates.of('opening'), rates.usefulProcesses], [600, 0, 2])
})
