/** Plans to restore an empty or outdated etcd from the newest copy of the metadata. README.md explains the steps. */

import { FatalError } from '../../base/fatal-error.ts'
import { qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import * as keys from '../../ports/metadata/keys.ts'
import { type InstallationRecord, readStoredInstallation, readStrangers } from '../state/installation/installation.ts'
import type { MetadataCopy } from '../state/installation/recovery-calls.ts'
import { holdersOf, logOf, type PartitionRecord } from '../state/records.ts'
import { partitionIds } from '../state/tables/table-partitions.ts'
import { partitionsOf } from './copies.ts'
import { copiesOf, type FoundCopy, newest, valuesOf } from './newest-copy.ts'
import { NOTHING, type Plan, type PlannedTable, timeText } from './plan.ts'
import { rewriteMetadata } from './rewrite-metadata.ts'
import { type RecoveryDeps, type RecoveryOptions, type Survivors, survey } from './survey.ts'

/** What the command finds in etcd. `version` is that of the installation's record. */
type Etcd =
  | { state: 'empty'; version: 0; installation?: undefined }
  /** A node has found it to be outdated, or an earlier recovery was interrupted. */
  | { state: 'suspended'; version: number; installation: InstallationRecord }
  /** It has no partitions. A process that remembered nothing may have given an emptied etcd a new ID. */
  | { state: 'unused'; version: number; installation: InstallationRecord }
  | { state: 'in use'; version: number; installation: InstallationRecord }

/** Returns undefined if etcd holds its installation's metadata. Errors: FatalError; MetadataUnavailable. */
export async function planMetadata(deps: RecoveryDeps, options: RecoveryOptions): Promise<Plan | undefined> {
  const etcd = await readEtcd(deps)
  if (await isCurrent(etcd, deps, options)) return undefined
  const survivors = await awaitNodes(etcd, deps, options)
  const { source, sources } = await chooseSource(etcd, survivors, deps, options)
  const { copy, place } = source
  const { values, withheld } = await valuesOf(copy, sources, deps)

  const silent = silentNodes(copy, etcd, survivors)
  const partitions = new Map(partitionsOf(copy).map(record => [record.id, record]))
  const tables = [...values].filter(([key]) => key.startsWith(keys.TABLES)).map(([, value]) => JSON.parse(value))
  const strays = new Set([...survivors.values()].flatMap(({ files }) => files.filter(file => !partitions.has(file))))
  const logs = new Set([...survivors.values()].find(({ logs }) => logs)?.logs)
  return {
    finding:
      `${findingOf(etcd)} The metadata is restored from the copy in ${place}, whose last change was at ` +
      `${timeText(copy.time)}. All processes then start again by themselves.`,
    tables: tables.map(table => plannedTable(table, partitions, survivors, logs)),
    notes: notesOn(silent, withheld, [...strays]),
    silent,
    apply: () => rewriteMetadata(deps, copy, values, etcd),
  }
}

async function readEtcd({ metadata }: RecoveryDeps): Promise<Etcd> {
  const stored = await readStoredInstallation(metadata)
  const hasPartitions = (await metadata.list(keys.PARTITIONS)).length > 0
  if (!stored) return { state: 'empty', version: 0 }
  const { record: installation, version } = stored
  if (installation.isSuspended) return { state: 'suspended', version, installation }
  return { state: hasPartitions ? 'in use' : 'unused', version, installation }
}

/** Returns the installation to restore. It is undefined if the nodes' copies decide. */
function wantedId(etcd: Etcd, { fromInstallation }: RecoveryOptions): string | undefined {
  return etcd.state === 'suspended' || etcd.state === 'in use' ? etcd.installation.id : fromInstallation
}

/** The storage nodes that refuse this etcd have registered there as strangers. */
async function findStrangers({ metadata }: RecoveryDeps) {
  return (await readStrangers(metadata)).filter(({ isStorage }) => isStorage)
}

/** An etcd that works is still replaced if a node has data of another installation, or of a later recovery. */
async function isCurrent(etcd: Etcd, deps: RecoveryDeps, options: RecoveryOptions): Promise<boolean> {
  if (etcd.state === 'empty' || etcd.state === 'suspended') return false
  const { id, generation = 0 } = etcd.installation
  const find = () => findStrangers(deps)
  const strangers = await survey(deps, options, find, () => [])
  const sources = copiesOf(strangers, wantedId(etcd, options))
  return !sources.some(({ copy }) => copy.id !== id || (copy.generation ?? 0) > generation)
}

/** Waits for the nodes that the newest copy names, because each of them may have a newer one. */
function awaitNodes(etcd: Etcd, deps: RecoveryDeps, options: RecoveryOptions): Promise<Survivors> {
  const missed = (answered: Survivors) => {
    const best = newest(copiesOf(answered, wantedId(etcd, options)), etcd.installation?.witness)
    return best && silentNodes(best.copy, etcd, answered)
  }
  return survey(deps, options, () => findStrangers(deps), missed)
}

function silentNodes(copy: MetadataCopy, { installation }: Etcd, survivors: Survivors): string[] {
  const needed = new Set(partitionsOf(copy).flatMap(holdersOf))
  if (installation?.witness) needed.add(installation.witness)
  return [...needed].filter(node => !survivors.has(node)).sort()
}

/** Chooses among the copies of the nodes and that of the backup store. Errors: FatalError. */
async function chooseSource(
  etcd: Etcd,
  survivors: Survivors,
  deps: RecoveryDeps,
  options: RecoveryOptions,
): Promise<{ source: FoundCopy; sources: FoundCopy[] }> {
  const sources = copiesOf(survivors, wantedId(etcd, options))
  const stored = sources[0] && (await deps.storedCopy?.(sources[0].copy.id))
  if (stored) sources.push({ place: 'the backup store', copy: stored })
  const source = newest(sources, etcd.installation?.witness)
  if (!source)
    throw new FatalError(
      'etcd does not hold the metadata, and no storage node with a copy of it answers. Start the storage nodes on their ' +
        'volumes. If those are lost too, start a new installation with the same backup store, and run this command there.',
    )
  return { source, sources }
}

const WITHOUT_KEY =
  'Secrets are copied only with an encryption key. The operator issues new access keys, sessions end, and triggers with ' +
  'their own signing key, or with a password or query in a URL, are disabled until it is set again.'

function findingOf({ state, installation }: Etcd): string {
  if (installation?.witness)
    return `etcd is older than what ${installation.witness} has seen, as after the restore of a snapshot.`
  return state === 'suspended' ? 'An earlier recovery was interrupted.' : 'etcd does not hold the current metadata.'
}

function notesOn(silent: string[], withheld: number, strays: string[]): string[] {
  const notes: string[] = []
  if (silent.length > 0) notes.push('Changes of tables and policies that only the silent nodes have seen are undone.')
  if (withheld > 0) notes.push(`${withheld} records come back without their secrets, or not at all. ${WITHOUT_KEY}`)
  if (strays.length > 0) notes.push(`${strays.length} stores belong to no table: ${strays.join(', ')}.`)
  return notes
}

function plannedTable(
  table: TableRecord,
  partitions: Map<string, PartitionRecord>,
  survivors: Survivors,
  logs: Set<string>,
): PlannedTable {
  const records = partitionIds(table).flatMap(id => partitions.get(id) ?? [])
  const holders = records.map(({ id, replicas }) => replicas.filter(node => survivors.get(node)?.files.includes(id)))
  const nodes = [...new Set(holders.flat())].sort()
  const name = qualifiedName(table)
  if (holders.some(left => left.length === 0) && table.status !== 'CREATING')
    return { name, source: nodes.join(', ') || 'none', missing: 'whole partitions: restore a backup' }
  const source = `stores on ${nodes.join(', ')}`
  if (records.every(record => logs.has(logOf(record))))
    return { name, source: `${source}, and the logs`, missing: NOTHING }
  const hasAllEntries = records.every(({ replicas }) =>
    replicas.every(node => survivors.get(node)?.hasCrashed === false),
  )
  return { name, source: `${source}; the logs are lost too`, missing: hasAllEntries ? NOTHING : 'the last writes' }
}
