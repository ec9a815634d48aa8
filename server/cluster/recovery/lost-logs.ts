/** Finds the partitions whose logs are missing, outdated or diverged, and the tables to which they belong. */

import { poll } from '../../base/async/retry.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { disagreementText } from '../../base/network/quorum.ts'
import type { TableRecord } from '../../data/model/table.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { MetadataEntry } from '../../ports/metadata/metadata.ts'
import { report } from '../rpc/methods/replicas.ts'
import type { Versioned } from '../state/cluster-state.ts'
import { madeLogs } from '../state/installation/made-logs.ts'
import { listNodes, logOf, type PartitionRecord, parsePartition, partitionKey } from '../state/records.ts'
import type { ReplicaReport } from '../state/reports/replica-reports.ts'
import { DerivedSchemas, SCHEMA_SOURCES } from '../state/tables/derived-schemas.ts'
import { partitionIds } from '../state/tables/table-partitions.ts'
import { type RecoveryDeps, type RecoveryOptions, type Survivors, survey } from './survey.ts'

/** `schema` is the current one, which the record lacks if its table shares them. */
export type KnownPartition = Versioned<PartitionRecord> & Pick<PartitionRecord, 'schema'>

/** A partition before its replicas are asked; `PartitionSurvey` adds their answers. `isLost` is said of its log. */
export type RecordedPartition = KnownPartition & { isLost: boolean }

/** A table with a lost log, and all its partitions. */
export type DamagedTable<P = RecordedPartition> = { entry: MetadataEntry; table: TableRecord; partitions: P[] }

export type Damage<P = RecordedPartition> = {
  survivors: Survivors
  /** The nodes that have a replica of a lost log, and do not answer. */
  silent: string[]
  tables: DamagedTable<P>[]
  /** The partitions of all tables, by ID. */
  partitions: Map<string, KnownPartition>
}

/** Replicas get this long to restore or refuse a shortened log. */
const VERDICT = { pauseMs: 1000, limitMs: 60_000 }

/** Returns undefined if no log is lost. Errors: FatalError; MetadataUnavailable. */
export async function findDamage(deps: RecoveryDeps, options: RecoveryOptions): Promise<Damage | undefined> {
  const { metadata } = deps
  const findNodes = async () => (await listNodes(metadata)).map(({ node, address }) => ({ name: node, address }))
  const refused = await findRefused(await findNodes(), deps)
  // The marks are read before the logs are listed, so that a partition that is being created does not count.
  const made = new Set(await madeLogs(metadata))
  const entries = await metadata.list(keys.PARTITIONS)
  const records = entries.map(({ value, version }) => ({ record: parsePartition(value), version }))
  if (records.length === 0) return undefined

  /** Returns undefined if no node has listed the logs. */
  const lostOf = (survivors: Survivors): PartitionRecord[] | undefined => {
    const listings = [...survivors.values()].map(({ logs }) => logs).filter(logs => logs !== undefined)
    if (listings.length === 0) return undefined
    const listed = new Set(listings.flat())
    const isMissing = (log: string) => made.has(log) && !listed.has(log)
    return records
      .map(({ record }) => record)
      .filter(record => record.halted !== undefined || refused.has(record.id) || isMissing(logOf(record)))
  }
  const survivors = await survey(deps, options, findNodes, answered => {
    const lost = lostOf(answered)
    return lost && silentNodes(lost, answered)
  })
  const suspects = lostOf(survivors)
  if (suspects?.length !== 0) await requireOneCluster(survivors, deps)
  if (!suspects)
    throw new FatalError(
      'No storage node of this version can list the logs. Start the storage nodes, and see that NATS answers. If most ' +
        'of its servers are gone for good, replace it with an empty one.',
    )

  // A log is dropped after its record is deleted, so this rules out the partitions that were deleted in the meantime.
  const remaining = new Set((await metadata.list(keys.PARTITIONS)).map(({ key }) => key))
  const lost = suspects.filter(({ id }) => remaining.has(partitionKey(id)))
  const tableEntries = (await Promise.all(SCHEMA_SOURCES.map(prefix => metadata.list(prefix)))).flat()
  const schemas = new DerivedSchemas()
  for (const entry of tableEntries) schemas.take({ key: entry.key, entry })
  const partitions = new Map(
    records.map(each => [each.record.id, { ...each, schema: schemas.complete(each.record).schema }]),
  )
  const tables = findTables(tableEntries, partitions, new Set(lost.map(({ id }) => id)))
  return tables.length === 0 ? undefined : { survivors, silent: silentNodes(lost, survivors), tables, partitions }
}

/**
 * Refuses to recover while NATS is split, because one part reports the logs of the other part as lost, and may delete
 * new logs. Errors: FatalError.
 */
async function requireOneCluster(survivors: Survivors, { logQuorum }: RecoveryDeps): Promise<void> {
  if (!logQuorum) return
  for (const answer of await Promise.allSettled([...survivors.values()].map(({ address }) => logQuorum(address))))
    if (answer.status === 'fulfilled' && answer.value?.disagreement)
      throw new FatalError(
        `No log can be recovered while ${disagreementText(answer.value.disagreement)}. See docs/reference/nats.md.`,
      )
}

/** Returns the partitions whose logs exist but cannot be continued. A node that does not answer is named later. */
async function findRefused(nodes: { address?: string }[], { client, clock }: RecoveryDeps): Promise<Set<string>> {
  let reports: ReplicaReport[] = []
  await poll(clock, VERDICT, async () => {
    const asked = nodes.flatMap(({ address }) => (address ? client.ask(address, report, '', undefined) : []))
    reports = (await Promise.allSettled(asked)).flatMap(answer => (answer.status === 'fulfilled' ? answer.value : []))
    return reports.every(({ state, isAheadOfLog, lacksLog }) => !isAheadOfLog || lacksLog || state === 'stopped')
  })
  return new Set(reports.filter(({ refusesLog }) => refusesLog).map(({ partition }) => partition))
}

function silentNodes(lost: PartitionRecord[], survivors: Survivors): string[] {
  const needed = new Set(lost.flatMap(({ replicas }) => replicas))
  return [...needed].filter(node => !survivors.has(node)).sort()
}

/** Returns the tables that have one of the `lost` partitions. */
function findTables(entries: MetadataEntry[], records: Damage['partitions'], lost: Set<string>): DamagedTable[] {
  return entries.flatMap(entry => {
    const table = JSON.parse(entry.value) as TableRecord
    const partitions = partitionIds(table)
      .flatMap(id => records.get(id) ?? [])
      .map(each => ({ ...each, isLost: lost.has(each.record.id) }))
    return partitions.some(({ isLost }) => isLost) ? { entry, table, partitions } : []
  })
}
