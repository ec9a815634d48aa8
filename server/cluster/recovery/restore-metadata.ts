/** Restores an empty or outdated etcd from the newest copy of the metadata, as a new generation of its installation. */

import { FatalError } from '../../base/fatal-error.ts'
import { qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { Commit } from '../../ports/metadata/metadata.ts'
import { fenceKey, type InstallationRecord, readStrangers } from '../state/installation.ts'
import { holdersOf, logOf, type PartitionRecord, parsePartition } from '../state/records.ts'
import type { MetadataCopy } from '../state/recovery-calls.ts'
import { partitionIds } from '../state/table-partitions.ts'
import { COPY_CONTEXT, continues, isAny } from './copies.ts'
import { NOTHING, type Plan, type PlannedTable, timeText } from './plan.ts'
import { type RecoveryDeps, type RecoveryOptions, type Survivor, survey } from './survey.ts'

type Source = { place: string; copy: MetadataCopy }
type Survivors = Map<string, Survivor>

/** A commit stays within etcd's default limits. */
const BATCH_KEYS = 100
const BATCH_BYTES = 512 * 1024

/** Returns undefined if etcd holds its installation's metadata. Errors: FatalError; MetadataUnavailable. */
export async function planMetadata(deps: RecoveryDeps, options: RecoveryOptions): Promise<Plan | undefined> {
  const { metadata } = deps
  const entry = await metadata.get(keys.INSTALLATION)
  const found = entry && (JSON.parse(entry.value) as InstallationRecord)
  const findNodes = async () => (await readStrangers(metadata)).filter(({ isStorage }) => isStorage)
  const hasPartitions = (await metadata.list(keys.PARTITIONS)).length > 0
  if (found && !found.isSuspended) {
    const strangers = await survey(deps, options, findNodes, () => [])
    const sources = copiesOf(strangers, hasPartitions ? found.id : options.fromInstallation)
    // etcd may be from before an earlier recovery, or a process that remembered nothing has given it a new ID.
    const isAhead = ({ copy }: Source) => copy.id !== found.id || (copy.generation ?? 0) > (found.generation ?? 0)
    if (!sources.some(isAhead)) return undefined
  }

  const id = found && (found.isSuspended || hasPartitions) ? found.id : options.fromInstallation
  const silentOf = (survivors: Survivors, { copy }: Source) => {
    const needed = new Set([...partitionsOf(copy).flatMap(holdersOf), ...(found?.witness ? [found.witness] : [])])
    return [...needed].filter(node => !survivors.has(node)).sort()
  }
  const survivors = await survey(deps, options, findNodes, survivors => {
    const best = newest(copiesOf(survivors, id), found?.witness)
    return best && silentOf(survivors, best)
  })
  const sources = copiesOf(survivors, id)
  if (sources.length === 0)
    throw new FatalError(
      'etcd does not hold the metadata, and no storage node with a copy of it answers. Start the storage nodes on their ' +
        'volumes. If those are lost too, start a new installation with the same backup store, and run this command there.',
    )
  const stored = await deps.storedCopy?.(sources[0]!.copy.id)
  if (stored) sources.push({ place: 'the backup store', copy: stored })
  const source = newest(sources, found?.witness)!
  const { copy } = source
  const { values, withheld } = await valuesOf(copy, sources, deps)
  const silent = silentOf(survivors, source)
  const partitions = new Map(partitionsOf(copy).map(record => [record.id, record]))
  const tables = [...values].filter(([key]) => key.startsWith(keys.TABLES)).map(([, value]) => JSON.parse(value))
  const strays = new Set([...survivors.values()].flatMap(({ files }) => files.filter(file => !partitions.has(file))))
  const logs = new Set([...survivors.values()].find(({ logs }) => logs)?.logs)
  return {
    finding:
      `${stateOf(found)} The metadata is restored from the copy in ${source.place}, whose last change was at ` +
      `${timeText(copy.time)}. All processes then start again by themselves.`,
    tables: tables.map(table => plannedTable(table, partitions, survivors, logs)),
    notes: [
      ...(silent.length > 0 ? ['Changes of tables and policies that only the silent nodes have seen are undone.'] : []),
      ...(withheld > 0 ? [`${withheld} records come back without their secrets, or not at all. ${WITHOUT_KEY}`] : []),
      ...(strays.size > 0 ? [`${strays.size} partition files belong to no table: ${[...strays].join(', ')}.`] : []),
    ],
    silent,
    apply: () => rewrite(deps, copy, values, { found, version: entry?.version ?? 0 }),
  }
}

const WITHOUT_KEY =
  'Secrets are copied only with an encryption key. The operator issues new access keys, sessions end, and triggers with ' +
  'their own signing key, or with a password or query in a URL, are disabled until it is set again.'

function stateOf(found: InstallationRecord | undefined): string {
  if (found?.witness) return `etcd is older than what ${found.witness} has seen, as after the restore of a snapshot.`
  return found?.isSuspended ? 'An earlier recovery was interrupted.' : 'etcd does not hold the current metadata.'
}

function partitionsOf({ records }: MetadataCopy): PartitionRecord[] {
  return Object.entries(records).flatMap(([key, { value }]) =>
    key.startsWith(keys.PARTITIONS) ? parsePartition(value!) : [],
  )
}

/** Errors: FatalError if the nodes have data of several installations, and none was chosen. */
function copiesOf(survivors: Survivors, id: string | undefined): Source[] {
  const all = [...survivors].flatMap(([place, { copy }]) =>
    copy && (id ?? copy.id) === copy.id ? { place, copy } : [],
  )
  const used = all.filter(({ copy }) => id !== undefined || partitionsOf(copy).length > 0)
  const ids = [...new Set(used.map(({ copy }) => copy.id))]
  if (ids.length > 1)
    throw new FatalError(
      `The nodes belong to the installations ${ids.join(', ')}. Choose one with --from-installation.`,
    )
  return all.filter(({ copy }) => copy.id === ids[0])
}

/** A copy that has followed a restored snapshot can have the highest revision, so each must continue the one before. */
export function newest(sources: Source[], witness: string | undefined): Source | undefined {
  const generation = Math.max(...sources.map(({ copy }) => copy.generation ?? 0))
  const current = sources.filter(({ copy }) => (copy.generation ?? 0) === generation)
  current.sort((a, b) => a.copy.revision - b.copy.revision)
  const first = current.find(({ place }) => place === witness) ?? current[0]
  return current.reduce((best, next) => (continues(next.copy, best!.copy) ? next : best), first)
}

/** Decrypts the copy's secrets. Another copy may supply one, if it has the same version. Errors: FatalError. */
async function valuesOf(copy: MetadataCopy, sources: Source[], { encryption }: RecoveryDeps) {
  const secrets = new Map<string, string>()
  for (const { copy: other, place } of sources) {
    const isNeeded = (key: string, version: number) => !secrets.has(key) && copy.records[key]?.version === version
    const sealed = Object.entries(other.records).filter(
      ([key, record]) => record.sealed && isNeeded(key, record.version),
    )
    if (sealed.length === 0 || other.generation !== copy.generation) continue
    const [dataKey] = await encryption.wrapper.unwrap(COPY_CONTEXT, other.keys!).catch((error: Error) => {
      throw new FatalError(`The copy in ${place} needs the servers' --encryption options: ${error.message}.`)
    })
    for (const [key, record] of sealed)
      secrets.set(key, String(dataKey!.decrypt(Buffer.from(record.sealed!, 'base64'), key)))
  }
  const values = new Map<string, string>()
  let withheld = 0
  for (const [key, record] of Object.entries(copy.records)) {
    const value = secrets.get(key) ?? record.value
    if (value === undefined) withheld += 1
    else if (!key.startsWith(keys.COPY_MARKS)) values.set(key, unconfirmed(key, value))
  }
  return { values, withheld }
}

/** The copy may have missed a revocation. A key or role of a resource grants nothing until the operator has seen that. */
function unconfirmed(key: string, value: string): string {
  if (!isAny([keys.USERS, keys.ROLES], key)) return value
  try {
    const record = JSON.parse(value) as { owner?: string }
    return record.owner === undefined ? value : JSON.stringify({ ...record, isUnconfirmed: true })
  } catch {
    // An invalid record grants nothing either.
    return value
  }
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
  const source = `files on ${nodes.join(', ')}`
  if (records.every(record => logs.has(logOf(record))))
    return { name, source: `${source}, and the logs`, missing: NOTHING }
  const isSure = records.every(({ replicas }) => replicas.every(node => survivors.get(node)?.hasCrashed === false))
  return { name, source: `${source}; the logs are lost too`, missing: isSure ? NOTHING : 'the last writes' }
}

/** etcd stays suspended until the last commit, and each commit fails if another command has begun since. */
async function rewrite(
  { metadata, clock }: RecoveryDeps,
  { id, generation: before = 0 }: MetadataCopy,
  values: Map<string, string>,
  { found, version }: { found: InstallationRecord | undefined; version: number },
): Promise<void> {
  const commit = async (change: Omit<Commit, 'guards'>) => {
    if (!(await metadata.commit({ ...change, guards: [{ key: keys.INSTALLATION, version }] })))
      throw new FatalError('etcd has changed since the plan was made. Run the command again.')
  }
  const record = (fields: Partial<InstallationRecord>) => {
    const replaces = found && found.id !== id ? found.id : found?.replaces
    return { key: keys.INSTALLATION, value: JSON.stringify({ id, replaces, ...fields }) }
  }
  const generation = Math.max(clock.now(), before + 1, (found?.generation ?? 0) + 1)
  const suspended = record({ generation, isSuspended: true, witness: found?.witness })
  await commit({ puts: [suspended], deletes: (await metadata.list(keys.FENCES)).map(({ key }) => key) })
  const own = await metadata.get(keys.INSTALLATION)
  if (own?.value === suspended.value) version = own.version

  const present = new Map((await metadata.list('')).map(({ key, value }) => [key, value]))
  const deletes = [...present.keys()].filter(key => !values.has(key) && !key.startsWith(keys.INSTALLATION))
  while (deletes.length > 0) await commit({ deletes: deletes.splice(0, BATCH_KEYS) })
  let puts: { key: string; value: string }[] = []
  let bytes = 0
  for (const [key, value] of values) {
    if (puts.length === BATCH_KEYS || bytes + value.length > BATCH_BYTES) {
      await commit({ puts })
      puts = []
      bytes = 0
    }
    if (present.get(key) === value) continue
    puts.push({ key, value })
    bytes += value.length
  }
  await commit({ puts: [...puts, record({ generation }), { key: fenceKey(id, generation), value: '{}' }] })
}
