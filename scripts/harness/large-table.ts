/**
 * Takes a large table with two indexes through its life, with the real catalog and controller task. No store is opened:
 * a model follows the records as a storage node does, and reports for every partition what its leader would.
 */

import { SingleFlight } from '../../server/base/async/single-flight.ts'
import { systemClock } from '../../server/base/clock.ts'
import { silent } from '../../server/base/logger.ts'
import { systemRandom } from '../../server/base/random.ts'
import { beginResharding } from '../../server/cluster/controller/resharding/resharding.ts'
import { TableLifecycle } from '../../server/cluster/controller/table-lifecycle.ts'
import { TableCatalog } from '../../server/cluster/router/table-catalog.ts'
import { PROTOCOL } from '../../server/cluster/state/protocol.ts'
import * as records from '../../server/cluster/state/records.ts'
import { DerivedSchemas, hasBacklog, isSchemaSource } from '../../server/cluster/state/tables/derived-schemas.ts'
import { overNodes } from '../../server/cluster/state/tables/placement.ts'
import { commonVersion } from '../../server/cluster/state/tables/schema-versions.ts'
import { countTold, partitionIds, slices } from '../../server/cluster/state/tables/table-partitions.ts'
import { watchAssignments } from '../../server/cluster/storage-node/hosting/assignments.ts'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import { INITIAL_PLAIN_VALUES } from '../../server/data/model/simple-settings.ts'
import type { GlobalIndexRecord, TableRecord } from '../../server/data/model/table.ts'
import { PARTITIONS, TABLES } from '../../server/ports/metadata/keys.ts'
import type { Commit, Metadata, MetadataChange } from '../../server/ports/metadata/metadata.ts'
import { waitFor } from './wait.ts'

/** The commits of the catalog and the controller for one step. `schemas` counts those that partitions would log. */
export type StepCost = {
  step: string
  seconds: number
  commits: number
  /** The operations and the bytes of the largest commit, and the bytes of the largest record. */
  operations: number
  bytes: number
  recordBytes: number
  schemas: number
}

const NAME = 'Large'
const NODES = 30
const NONE = { read: 0, write: 0 }
const REPORTS_PER_COMMIT = 1000
const { uuid } = systemRandom

/** Each index has as many partitions as the table. It rejects if a step fails, or leaves other records than it should. */
export async function liveLargeTable(metadata: Metadata, partitions: number): Promise<StepCost[]> {
  const costs: StepCost[] = []
  const failures: unknown[] = []
  const logger = { ...silent, error: ({ err }: { err?: unknown }) => void failures.push(err) }
  const measured = observed(metadata, commit => addTo(costs.at(-1)!, commit))
  const placement = overNodes(metadata, 3, 1)
  const deps = { metadata: measured, leaders: { find: () => undefined }, clock: systemClock, random: systemRandom }
  const catalog = new TableCatalog(deps, { account: DEFAULT_ACCOUNT, region: 'local' }, placement)
  const lifecycle = new TableLifecycle(measured, placement, systemClock, logger)
  const nodes = new ModelledNodes(metadata, () => catalog.find(NAME), failures)

  function isAtRest(): boolean {
    const table = catalog.find(NAME)
    if (!table) return nodes.records.size === 0
    const isActive = [table, ...table.globalIndexes].every(({ status }) => status === 'ACTIVE')
    if (!isActive || table.resharding || table.retired || hasBacklog(table) || countTold(table) > 0) return false
    const ids = partitionIds(table)
    const isLed = ids.length === nodes.records.size && ids.every(id => nodes.versions.has(id))
    return isLed && table.partitions.every(({ id }) => nodes.versions.get(id)! >= commonVersion(table))
  }

  async function take(step: string, begin: () => Promise<TableRecord>): Promise<void> {
    const [start, adopted] = [performance.now(), nodes.adopted]
    const cost = { step, seconds: 0, commits: 0, operations: 0, bytes: 0, recordBytes: 0, schemas: 0 }
    costs.push(cost)
    const { changeId, status } = await begin()
    const isSeen = () =>
      (catalog.find(NAME) ?? (status === 'DELETING' ? { changeId } : { changeId: 'none' })).changeId === changeId
    await waitFor(step, () => failures.length > 0 || (isSeen() && isAtRest()), Boolean, {
      limitMs: 120_000,
      pauseMs: 10,
    })
    if (failures.length > 0) throw failures[0]
    Object.assign(cost, { seconds: (performance.now() - start) / 1000, schemas: nodes.adopted - adopted })
  }

  const change = (more: (table: TableRecord) => Partial<TableRecord>) =>
    catalog.change(NAME, table => ({ ...table, ...more(table) }))

  await metadata.commit({ guards: [], puts: Array.from({ length: NODES }, (_, i) => nodePut(i)) })
  const ends = [await metadata.watch(TABLES, changes => catalog.apply(changes)), await nodes.start()]
  await lifecycle.start()
  try {
    await take('Create', () => catalog.create(newTable(partitions)))
    await take('Split 8 partitions into 64', () => change(table => split(table, undefined, 8)))
    await take('Split an index partition into 8', () => change(table => split(table, table.globalIndexes[0], 1)))
    await take('Enable TTL', () => change(() => ({ timeToLive: { attribute: 'ends', enabled: true, changedAt: 1 } })))
    await take('Add an index', () =>
      change(({ globalIndexes }) => ({
        status: 'UPDATING',
        globalIndexes: [...globalIndexes, { ...newIndex('third', 0), backfilling: false }],
      })),
    )
    await take('Delete an index', () =>
      change(({ globalIndexes: [first, ...others] }) => ({
        status: 'UPDATING',
        globalIndexes: [{ ...first!, status: 'DELETING' }, ...others],
      })),
    )
    await take('Delete', () => catalog.delete(NAME, () => {}))
    return costs
  } finally {
    lifecycle.stop()
    for (const end of ends) end()
  }
}

function observed(metadata: Metadata, onCommit: (commit: Commit) => void): Metadata {
  return {
    get: key => metadata.get(key),
    list: prefix => metadata.list(prefix),
    watch: (prefix, listener) => metadata.watch(prefix, listener),
    lease: () => metadata.lease(),
    close: () => metadata.close(),
    async commit(commit) {
      const isDone = await metadata.commit(commit)
      if (isDone) onCommit(commit)
      return isDone
    },
  }
}

/** etcd limits the comparisons and the changes of a transaction separately. */
function addTo(cost: StepCost, { guards, puts = [], deletes = [] }: Commit): void {
  const texts = [...guards.map(({ key }) => key), ...puts.flatMap(({ key, value }) => [key, value]), ...deletes]
  const bytes = texts.reduce((sum, { length }) => sum + length, 0)
  cost.commits += 1
  cost.operations = Math.max(cost.operations, guards.length, puts.length + deletes.length)
  cost.bytes = Math.max(cost.bytes, bytes)
  cost.recordBytes = Math.max(cost.recordBytes, ...puts.map(({ value }) => value.length))
}

class ModelledNodes {
  readonly records = new Map<string, records.PartitionRecord>()
  /** The reported schema versions, by partition. */
  readonly versions = new Map<string, number>()
  adopted = 0
  readonly #metadata: Metadata
  readonly #table: () => TableRecord | undefined
  readonly #failures: unknown[]
  readonly #schemas = new DerivedSchemas()
  readonly #due = new Set<string>()
  readonly #reporting = new SingleFlight(() => this.#report())

  constructor(metadata: Metadata, table: () => TableRecord | undefined, failures: unknown[]) {
    this.#metadata = metadata
    this.#table = table
    this.#failures = failures
  }

  start(): Promise<() => void> {
    return watchAssignments(this.#metadata, changes => {
      for (const change of changes) this.#take(change)
      this.#reporting.run().catch(error => this.#failures.push(error))
    })
  }

  #take(change: MetadataChange): void {
    if (isSchemaSource(change.key) && this.#schemas.take(change))
      for (const record of this.records.values()) this.#assign(this.#schemas.complete(record))
    if (!change.key.startsWith(PARTITIONS)) return
    const id = change.key.slice(PARTITIONS.length)
    if (change.entry) this.#assign(this.#schemas.complete(records.parsePartition(change.entry.value)))
    else if (this.records.delete(id)) this.#due.add(id)
  }

  #assign(record: records.PartitionRecord): void {
    this.records.set(record.id, record)
    if ((record.schema?.version ?? 0) > (this.versions.get(record.id) ?? -1)) this.#due.add(record.id)
  }

  async #report(): Promise<void> {
    while (this.#due.size > 0) {
      const commit: Required<Commit> = { guards: [], puts: [], deletes: [] }
      for (const id of this.#due.values().take(REPORTS_PER_COMMIT).toArray()) {
        this.#due.delete(id)
        const record = this.records.get(id)
        if (record) commit.puts.push({ key: records.leaderKey(id), value: JSON.stringify(this.#leaderOf(record)) })
        else commit.deletes.push(records.leaderKey(id))
      }
      await this.#metadata.commit(commit)
    }
  }

  /** Adopts the record's schema, and does its work at once. */
  #leaderOf({ id, replicas, schema }: records.PartitionRecord): records.LeaderRecord {
    const { version = 0, backfill = [], closing = false, sealed, handing, filling, index } = schema ?? {}
    this.versions.set(id, version)
    if (schema) this.adopted += 1
    const sources = sealed && index ? this.#table()!.partitions : []
    const consumed = Object.fromEntries(sources.map(source => [source.id, 123_456_789]))
    return {
      ...{ node: replicas[0]!, lease: 'lease', epoch: 1, schemaVersion: version, built: backfill, closed: closing },
      ...(sealed && !closing && { sealed: { position: 123_456_789, handing, consumed } }),
      ...(filling && { isReady: true }),
    }
  }
}

function nodePut(number: number) {
  const node = `tavola-storage-${number}`
  const record = { node, zone: `zone ${number % 3}`, pool: records.DEFAULT_POOL, role: 'storage', protocol: PROTOCOL }
  return { key: records.nodeKey(node), value: JSON.stringify(record) }
}

/** Forks the first `count` partitions into eight each. */
function split(table: TableRecord, index: GlobalIndexRecord | undefined, count: number): TableRecord {
  const parents = (index ?? table).partitions.slice(0, count)
  const cuts = parents.flatMap(({ from, to }) =>
    [1, 2, 3, 4, 5, 6, 7].map(i => from + Math.floor(((to - from) * i) / 8)),
  )
  const begun = beginResharding(table, { parents, cuts, index: index?.id, forkMs: 600_000 }, uuid, systemClock.now())
  if (!begun) throw new Error('the split was refused')
  return begun
}

/** The slices are as large as those that come from splits. */
function grownSlices(count: number) {
  const scope = uuid()
  return slices(count, uuid).map(slice => ({ ...slice, scope, base: 123_456_789 }))
}

function newIndex(name: string, partitions: number): GlobalIndexRecord {
  return {
    ...{ id: uuid(), name, status: 'CREATING', throughput: NONE, warmThroughput: NONE },
    keySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
    projection: { ProjectionType: 'ALL' },
    partitions: grownSlices(partitions),
  }
}

function newTable(partitions: number): TableRecord {
  return {
    ...{ id: uuid(), name: NAME, status: 'CREATING', createdAt: systemClock.now(), tags: [], localIndexes: [] },
    ...{ billingMode: 'PAY_PER_REQUEST', throughput: NONE, warmThroughput: NONE, ...INITIAL_PLAIN_VALUES },
    attributeDefinitions: ['id', 'owner'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
    keySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    globalIndexes: [newIndex('first', partitions), newIndex('second', partitions)],
    partitions: grownSlices(partitions),
  }
}
