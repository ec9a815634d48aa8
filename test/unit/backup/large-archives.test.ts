/** Archives whose bases read frozen copies, and archives of many partitions. */
import { hash } from 'node:crypto'
import { zstdCompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { DetachedStores } from '../../../server/cluster/state/detached-stores.ts'
import { partitionKey } from '../../../server/cluster/state/records.ts'
import { slices } from '../../../server/cluster/state/tables/table-partitions.ts'
import { WorkLost } from '../../../server/engine/detached/errors.ts'
import { relayFrozenRows } from '../../../server/services/backup/snapshots/frozen-rows.ts'
import { readPage } from '../../helpers/stores.ts'
import { startServer } from '../jobs/parallelism.ts'
import { item, put, S } from '../partition/fixtures.ts'
import { archived } from './archived.ts'

/** A table above the size of small jobs. Its frozen copies are read only while `nodes.isOpen` is set. */
async function large(t: ExecutionContext) {
  const world = await archived({ holdsBases: true })
  const { metadata, leader, leaders, store, applier } = world
  for (const p of 'abcd') await leader.write(put(item(p, 0, { ballast: S('x'.repeat(300_000)) })))
  await metadata.commit({ guards: [], puts: [{ key: partitionKey('source'), value: '{"replicas":["one","two"]}' }] })
  const nodes = { isOpen: false, reads: 0, copies: new Map<string, string[]>() }
  const storesOn = (node: string): Partial<DetachedStores> => ({
    async freeze() {
      nodes.copies.set(
        node,
        readPage(store).rows.map(({ json }) => `${json}\n`),
      )
      return { scanned: applier.state.position }
    },
    async readObject() {
      nodes.reads += 1
      await until(() => nodes.isOpen)
      const lines = nodes.copies.get(node)
      if (!lines) throw new WorkLost('the copy is gone')
      const bytes = zstdCompressSync(lines.join(''))
      return { bytes, sha256: hash('sha256', bytes), items: lines.length }
    },
    discard: async () => ({}),
  })
  leaders.detachedOn = node => storesOn(node) as DetachedStores
  await startServer(t, metadata, part => relayFrozenRows(part, { ...world, logger: silent }))
  /** Lets the next base begin, and resolves when it waits for its rows. */
  const beginBase = async () => {
    Object.assign(nodes, { isOpen: false, reads: 0 })
    await world.round()
    const [taking] = await world.bases()
    await until(() => nodes.reads > 0)
    return () => {
      nodes.isOpen = true
      return taking!
    }
  }
  const write = async (p: string) => {
    await leader.write(put(item(p, 1)))
    return world.clock.now()
  }
  return { ...world, nodes, beginBase, write }
}

test('the logs are archived and released while a base is taken', async t => {
  const { beginBase, write, round, record, at, leader, applier, clock } = await large(t)
  const endFirst = await beginBase()
  const early = await write('during the first base')
  for (let i = 0; i < 2; i++) await round()
  t.is(leader.acknowledged(), applier.state.position)
  t.like(await record(), { bases: [], latest: 0 })
  await endFirst()

  // The entries outgrow the base, whose rows compress well.
  while (!(await record()).nextBase) await write(systemRandom.uuid()).then(() => round())
  const endSecond = await beginBase()
  const late = await write('during the second base')
  await round()
  t.true((await record()).latest > late)
  t.true((await at(late)).some(json => json.includes('during the second base')))
  await endSecond()
  await round()
  t.is((await record()).bases.length, 2)
  t.is((await at(early)).length, 5)
  t.deepEqual(await at(late), await at(clock.now()))
})

test('a base from before a gap is given up, and the gap ends with the next one', async t => {
  const { beginBase, write, round, record, at, log, applier, names } = await large(t)
  await (await beginBase())()
  await round()
  const { latest: from } = await record()
  const lose = async (p: string) => write(p).then(() => log.trim(applier.state.position))
  await lose('first')
  const endOutdated = await beginBase()
  await lose('second')
  await round()
  await endOutdated()
  await round()
  t.like(await record(), { latest: from, gaps: undefined })
  t.is((await names()).filter(name => name.endsWith('manifest.zst')).length, 1)
  await (await beginBase())()
  const { bases, gaps, latest } = await record()
  t.deepEqual(gaps, [{ from, to: bases[1]!.time }])
  t.is((await at(latest)).length, 6)
})

test('a snapshot continues with the second copy, and begins again without any', async t => {
  const { beginBase, nodes, record, at, names } = await large(t)
  const endLost = await beginBase()
  nodes.copies.clear()
  await t.throwsAsync(endLost(), { instanceOf: WorkLost })
  t.false((await names()).some(name => name.includes('/base-')))
  const end = await beginBase()
  nodes.copies.delete('one')
  await end()
  t.is((await at((await record()).latest)).length, 4)
})

test('a round stores the entries of many partitions at once', async t => {
  const { round, record, tables, objects, leader } = await archived()
  const partitions = slices(100, systemRandom.uuid)
  tables.set('Plain', { ...tables.get('Plain')!, partitions })
  // One leader stands for all partitions. Its scheduler would space their pages by a clock that stands still.
  leader.history.rows = async () => ({ rows: [], next: undefined, position: 0 })
  await round()
  await leader.write(put(item('a', 1)))
  const store = objects.put.bind(objects)
  let waiting = 0
  objects.put = async (name, bytes) => {
    waiting += 1
    await until(() => waiting >= 32)
    return store(name, bytes)
  }
  const { archived: before } = await record()
  await round()
  const { archived: after } = await record()
  t.true(partitions.every(({ id }) => after[id] === before[id]! + 1))
})
