/** How the catalog commits changes to tables. */

import test, { type ExecutionContext } from 'ava'
import { WatchingCatalog } from '../../../scripts/harness/watching-catalog.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { tableKey } from '../../../server/cluster/state/records.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { type Commit, type Metadata, MetadataUnavailable } from '../../../server/ports/metadata/metadata.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'

const REALM = { account: '1', region: 'r' }
const KEY = tableKey(REALM, 'Table')

/** `lose` drops the response of the next commit, applied or not, and can advance the record meanwhile. */
async function begin(t: ExecutionContext) {
  const shared = new LocalMetadata(':memory:', systemRandom)
  let losing: { done: boolean; since?: () => Promise<unknown> } | undefined
  const metadata: Metadata = {
    get: key => shared.get(key),
    list: prefix => shared.list(prefix),
    watch: (prefix, listener) => shared.watch(prefix, listener),
    lease: () => shared.lease(),
    close: () => shared.close(),
    async commit(commit: Commit) {
      const lost = losing
      losing = undefined
      if (!lost) return shared.commit(commit)
      if (lost.done) await shared.commit(commit)
      await lost.since?.()
      throw new MetadataUnavailable('nobody answered')
    },
  }
  const hasty = { ...clock, after: (ms: number, task: () => void) => clock.after(Math.min(ms, 5), task) }
  const ports = { metadata, leaders: { find: () => undefined }, clock: hasty, random: systemRandom }
  const catalog = new WatchingCatalog(ports, REALM, onOneNode('n', 1))
  await catalog.start()
  t.teardown(() => catalog.stop())
  const goOn = async () => {
    const { value } = (await shared.get(KEY))!
    const record: TableRecord = { ...(JSON.parse(value) as TableRecord), status: 'ACTIVE' }
    return shared.commit({ guards: [], puts: [{ key: KEY, value: JSON.stringify(record) }] })
  }
  const vanish = () => shared.commit({ guards: [], deletes: [KEY] })
  const lose = (done: boolean, since?: () => Promise<unknown>) => {
    losing = { done, since }
  }
  return { catalog, lose, goOn, vanish }
}

const creating = () => table({ status: 'CREATING', partitions: [] })
const withIndex = (name: string) => (current: TableRecord) => {
  if (current.globalIndexes.some(index => index.name === name)) throw new Error(`${name} exists`)
  const index = globalIndex(name, { status: 'CREATING', backfilling: false, partitions: [] })
  return { ...current, status: 'UPDATING' as const, globalIndexes: [...current.globalIndexes, index] }
}

for (const done of [true, false]) {
  test(`a change whose answer was lost, ${done ? 'and that was made' : 'for it was never made'}, is made once`, async t => {
    const { catalog, lose, goOn, vanish } = await begin(t)
    lose(done, done ? goOn : undefined)
    const { id } = await catalog.create(creating())
    t.is((await catalog.latest('Table'))!.id, id)
    await t.throwsAsync(catalog.create({ ...creating(), id: 'another' }), { name: 'ResourceInUseException' })
    await goOn()
    lose(done, done ? goOn : undefined)
    await catalog.change('Table', withIndex('g'))
    t.is((await catalog.latest('Table'))!.globalIndexes.length, 1)
    await t.throwsAsync(catalog.change('Table', withIndex('g')), { message: 'g exists' })
    lose(done, done ? vanish : undefined)
    t.is((await catalog.delete('Table', () => {})).status, 'DELETING')
  })
}

test('two concurrent changes are both applied although one commit is lost', async t => {
  const { catalog, lose } = await begin(t)
  await catalog.create(creating())
  lose(false, () => catalog.change('Table', withIndex('other')))
  await catalog.change('Table', withIndex('g'))
  const { globalIndexes } = (await catalog.latest('Table'))!
  t.deepEqual(
    globalIndexes.map(({ name }) => name),
    ['other', 'g'],
  )
})

test('a new index has as many partitions as its table, up to a limit', async t => {
  const { catalog } = await begin(t)
  for (const [count, expected] of [
    [1, 1],
    [8, 8],
    [200, 64],
  ] as const) {
    const name = `Table${count}`
    await catalog.create({ ...creating(), name, partitions: cut(count) })
    const { globalIndexes } = await catalog.change(name, withIndex('g'))
    t.is(globalIndexes[0]!.partitions.length, expected)
  }
})
