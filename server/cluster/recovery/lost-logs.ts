/** Finds the partitions whose logs are lost, and what their replicas still have. */

import { forEachAtOnce } from '../../base/concurrency.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { poll } from '../../base/retry.ts'
import type { TableRecord } from '../../data/model/table.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { MetadataEntry } from '../../ports/metadata/metadata.ts'
import { inspect } from '../rpc/methods/recovery.ts'
import type { Versioned } from '../state/cluster-state.ts'
import { FILE_MADE, logOf, type PartitionRecord, parseNode, parsePartition } from '../state/records.ts'
import type { ReplicaFacts } from '../state/recovery-calls.ts'
import { partitionIds } from '../state/table-partitions.ts'
import { type RecoveryDeps, type RecoveryOptions, type Survivor, survey } from './survey.ts'

export type OpenFacts = Extract<ReplicaFacts, { state: 'open' }>

export type Remnant = Versioned<PartitionRecord> & {
  isLost: boolean
  /** The answers by node. */
  replicas: Map<string, ReplicaFacts>
  /** The open replica that has applied the most. */
  best?: OpenFacts & { node: string }
  /** Whether `best` is known to have every entry that any process has acted on. */
  isSure: boolean
}

export type Damage = {
  survivors: Map<string, Survivor>
  silent: string[]
  /** The tables with a lost log, with all their partitions. */
  tables: { entry: MetadataEntry; table: TableRecord; remnants: Remnant[] }[]
  partitions: Map<string, Versioned<PartitionRecord>>
}

export const CALLS_AT_ONCE = 16
const OPENING_CHECK_MS = 250
const OPENING_MS = 120_000

/** Returns undefined if no log is lost. Errors: FatalError; MetadataUnavailable. */
export async function findDamage(deps: RecoveryDeps, options: RecoveryOptions): Promise<Damage | undefined> {
  const { metadata } = deps
  // The marks are read before the logs are listed, so that a partition that is being created does not count.
  const marks = (await metadata.list(keys.CREATED_FILES)).filter(({ value }) => value === FILE_MADE)
  const made = new Set(marks.map(({ key }) => key.split('/')[1]!))
  const entries = await metadata.list(keys.PARTITIONS)
  const records = entries.map(({ value, version }) => ({ record: parsePartition(value), version }))
  if (records.length === 0) return undefined
  const lostOf = (survivors: Map<string, Survivor>) => {
    const names = [...survivors.values()].flatMap(({ logs }) => (logs ? [logs] : []))
    const logs = new Set(names.flat())
    return names.length === 0
      ? undefined
      : records.filter(({ record }) => (record.log || made.has(record.id)) && !logs.has(logOf(record)))
  }
  const silentOf = (survivors: Map<string, Survivor>) => {
    const needed = lostOf(survivors)?.flatMap(({ record }) => record.replicas)
    return needed && [...new Set(needed)].filter(node => !survivors.has(node)).sort()
  }
  const findNodes = async () =>
    (await metadata.list(keys.NODES))
      .map(({ value }) => parseNode(value))
      .map(({ node, address }) => ({ name: node, address }))
  const survivors = await survey(deps, options, findNodes, silentOf)
  const lost = lostOf(survivors)
  if (!lost)
    throw new FatalError(
      'No storage node of this version can list the logs. Start the storage nodes, and see that NATS answers. If most ' +
        'of its servers are gone for good, replace it with an empty one.',
    )
  const lostIds = new Set(lost.map(({ record }) => record.id))
  const partitions = new Map(records.map(each => [each.record.id, each]))
  const prefixes = [keys.TABLES, keys.SYSTEM_TABLES, keys.DELETED_TABLES]
  const tables = (await Promise.all(prefixes.map(prefix => metadata.list(prefix)))).flat().flatMap(entry => {
    const table = JSON.parse(entry.value) as TableRecord
    const own = partitionIds(table).flatMap(id => partitions.get(id) ?? [])
    const remnants = own.map(
      (each): Remnant => ({ ...each, isLost: lostIds.has(each.record.id), replicas: new Map(), isSure: true }),
    )
    return remnants.some(({ isLost }) => isLost) ? { entry, table, remnants } : []
  })
  return tables.length === 0 ? undefined : { survivors, silent: silentOf(survivors)!, tables, partitions }
}

/** Asks the replicas how far they are. With `holds`, those of lost logs then stay where they are. */
export async function examine(
  remnants: Remnant[],
  { survivors }: Damage,
  deps: RecoveryDeps,
  holds: boolean,
): Promise<void> {
  const { client, clock } = deps
  const end = clock.monotonic() + OPENING_MS
  await forEachAtOnce(remnants, CALLS_AT_ONCE, async remnant => {
    const { record, isLost, replicas } = remnant
    const ask = async (node: string) => {
      const look = async () => {
        const answer = client.ask(survivors.get(node)!.address, inspect, record.id, holds && isLost)
        const facts = await answer.catch((): ReplicaFacts => ({ state: 'opening' }))
        replicas.set(node, facts)
        return facts.state !== 'opening' || !isLost
      }
      await poll(clock, { pauseMs: OPENING_CHECK_MS, limitMs: end - clock.monotonic() }, look)
    }
    await Promise.all(record.replicas.filter(node => survivors.has(node)).map(ask))
    const open = record.replicas.flatMap(node => {
      const facts = replicas.get(node)
      return facts?.state === 'open' ? { ...facts, node } : []
    })
    // A leader applies an entry before anything depends on it. Any replica may have led last.
    const isWhole = ({ node, isDetached, hasRolledBack }: (typeof open)[number]) =>
      !hasRolledBack && !(isDetached && survivors.get(node)!.hasCrashed)
    remnant.best = open.toSorted((a, b) => b.position - a.position)[0]
    remnant.isSure = !isLost || open.filter(isWhole).length === record.replicas.length
  })
}
