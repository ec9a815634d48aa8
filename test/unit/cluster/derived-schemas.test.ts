/** Large tables, whose partitions take their schemas from the table's record. */
import test from 'ava'
import { liveLargeTable } from '../../../scripts/harness/large-table.ts'
import { until } from '../../../scripts/harness/wait.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { DeletedTables } from '../../../server/cluster/controller/deleted-tables.ts'
import { advanceResharding, beginResharding } from '../../../server/cluster/controller/resharding/resharding.ts'
import { TableLifecycle } from '../../../server/cluster/controller/table-lifecycle.ts'
import { deletedTableKey, parsePartition, partitionKey } from '../../../server/cluster/state/records.ts'
import { DerivedSchemas, hasBacklog } from '../../../server/cluster/state/tables/derived-schemas.ts'
import { onOneNode } from '../../../server/cluster/state/tables/placement.ts'
import { withVersionForAffected, withVersionForAll } from '../../../server/cluster/state/tables/schema-versions.ts'
import {
  type PartitionPlan,
  partitionChanges,
  RECORDS_PER_COMMIT,
  tableChanges,
} from '../../../server/cluster/state/tables/table-changes.ts'
import { partitionIds } from '../../../server/cluster/state/tables/table-partitions.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { cut, globalIndex, table } from './fixtures.ts'

const KEY = 'tables/account/region/Table'
const placement = onOneNode('n', 1)

function world() {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const stored = async () => JSON.parse((await metadata.get(KEY))!.value) as TableRecord
  async function store(next: TableRecord, plan?: PartitionPlan) {
    const entry = await metadata.get(KEY)
    const at = { key: KEY, version: entry?.version ?? 0 }
    await metadata.commit(await tableChanges(metadata, placement, at, next, entry && JSON.parse(entry.value), plan))
    return stored()
  }
  const recordOf = async (id: string) => parsePartition((await metadata.get(partitionKey(id)))!.value)
  /** Returns a partition's schema as a node sees it that has just started. */
  async function schemaOf(id: string) {
    const schemas = new DerivedSchemas()
    schemas.take({ key: KEY, entry: await metadata.get(KEY) })
    return schemas.complete(await recordOf(id)).schema
  }
  const lifecycle = new TableLifecycle(metadata, placement, systemClock, silent)
  return { metadata, stored, store, recordOf, schemaOf, lifecycle }
}

test('a large table lives in commits of a bounded size, and a split reaches only its own partitions', async t => {
  const costs = await liveLargeTable(new LocalMetadata(':memory:', systemRandom), 1100)
  for (const { step, operations, bytes } of costs) {
    t.true(operations <= RECORDS_PER_COMMIT + 1, `${step}: ${operations} operations`)
    t.true(bytes < 1.5e6, `${step}: ${bytes} bytes`)
  }
  const [, ofTable, ofIndex, ttl] = costs
  t.true(ofTable!.schemas <= 8 * 4 + 64 * 2, `${ofTable!.schemas}`)
  t.true(ofIndex!.schemas <= 3 + 8 * 2, `${ofIndex!.schemas}`)
  t.like(ttl, { commits: 1, operations: 1, schemas: 1156 })
})

test('a table whose partition records have its schemas begins to derive them', async t => {
  const { metadata, stored, recordOf, schemaOf, lifecycle } = world()
  const index = globalIndex('g', { partitions: cut(2) })
  const before = table({ partitions: cut(2), globalIndexes: [index], schemaVersion: 2 })
  const { puts } = await partitionChanges(metadata, onOneNode('n', 1), before)
  await metadata.commit({ guards: [], puts: [...puts, { key: KEY, value: JSON.stringify(before) }] })
  const { id } = before.partitions[0]!
  t.deepEqual((await recordOf(id)).schema!.routes, { [index.id]: index.partitions })

  await lifecycle.start()
  t.teardown(() => lifecycle.stop())
  await until(async () => (await stored()).shared)
  const schema = (await schemaOf(id))!
  t.deepEqual([schema.version, schema.routes], [3, { [index.id]: [] }])
  t.deepEqual(schema.sharedRoutes, { [index.id]: index.partitions })
})

test('a parent whose split is given up gets a newer schema, also on a node that has missed the split', async t => {
  const { store, recordOf, schemaOf } = world()
  const before = await store(table())
  const [parent, other] = before.partitions
  const begun = await store(
    beginResharding(before, { parents: [parent!], cuts: [5], forkMs: 1 }, systemRandom.uuid, 0)!,
  )
  t.like(await schemaOf(parent!.id), { version: 2, fork: { id: begun.resharding!.id } })
  t.like((await recordOf(begun.resharding!.children[0]!.id)).schema, { filling: true, sources: [parent!.id] })
  const step = advanceResharding(begun, () => undefined, 2)!
  await store(step.record as TableRecord, step)
  t.like(await schemaOf(parent!.id), { version: 3, fork: undefined })
  t.like(await schemaOf(other!.id), { version: 1 })
})

test('a retired parent stops keeping its log when it is archived', async t => {
  const { store, schemaOf } = world()
  const retired = { ...cut(1)[0]!, id: 'parent', heirs: [], since: 0 }
  const before = await store(table({ retired: [retired], pointInTimeRecovery: { id: 'a', since: 0, days: 1 } }))
  t.like(await schemaOf('parent'), { version: 1, archived: true })
  await store(withVersionForAffected({ ...before, retired: [{ ...retired, archived: true }] }))
  t.like(await schemaOf('parent'), { version: 2, archived: undefined })
  t.like(await schemaOf(before.partitions[0]!.id), { version: 1 })
})

test('a new controller writes the records that are left, on their chosen nodes and without those dropped since', async t => {
  const { metadata, stored, store, recordOf, lifecycle } = world()
  const built = table({ partitions: cut(2500), globalIndexes: [globalIndex('g', { partitions: cut(2500) })] })
  const places = new Map(partitionIds(built).map(id => [id, { replicas: ['builder'], builtBy: 'attempt' }]))
  const created = await store(built, { places })
  t.is(created.shared!.unwritten!.length, 3000)
  const drop = built.globalIndexes[0]!.partitions.map(({ id }) => id)
  await store(withVersionForAll({ ...created, globalIndexes: [] }), { drop })
  await lifecycle.start()
  t.teardown(() => lifecycle.stop())
  await until(async () => !hasBacklog(await stored()))
  t.is((await metadata.list(PARTITIONS)).length, 2500)
  t.like(await recordOf(built.partitions.at(-1)!.id), { replicas: ['builder'], builtBy: 'attempt' })
})

test('the partitions of a deleted table keep their schemas while its stream is readable, and then go in batches', async t => {
  const { metadata } = world()
  const deleted = table({ partitions: cut(2500), status: 'DELETING', deletedAt: 1, shared: { versions: {} } })
  const key = deletedTableKey(KEY, deleted.id)
  const value = JSON.stringify(deleted)
  const schemas = new DerivedSchemas()
  schemas.take({ key, entry: { key, value, version: 2 } })
  schemas.take({ key: KEY, entry: { key: KEY, value, version: 1 } })
  schemas.take({ key: KEY, entry: undefined })
  t.true(schemas.complete({ id: deleted.partitions[0]!.id, tableId: deleted.id, replicas: [] }).schema!.closing)

  const puts = [{ key, value }, ...deleted.partitions.map(({ id }) => ({ key: partitionKey(id), value: '{}' }))]
  await metadata.commit({ guards: [], puts })
  const batches: number[] = []
  await metadata.watch('', changes => batches.push(changes.length))
  const tables = new DeletedTables(metadata, { region: 'region' }, systemClock, silent)
  await tables.start()
  await tables.clear()
  t.deepEqual([batches.slice(1), await metadata.list('')], [[RECORDS_PER_COMMIT, 501], []])
})
