/** Storage processes record what they are short of, for each other, for the status and for the errors of clients. */

import { PARTITIONS, SHORTAGES } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { type PartitionRecord, parsePartition } from '../records.ts'

/** NATS and etcd are reported from the first share of their limit. The others refuse growth, and then deletes too. */
export const SHARES = { low: 0.8, full: 0.9, exhausted: 0.97 }

export type ShortageRecord = {
  node: string
  /** `full` means that only the reserve is free, and `exhausted` that less than half of it is. */
  disk?: 'full' | 'exhausted'
  /** The error with which the disk refuses writes. */
  diskError?: string
  log?: { service: 'nats' | 'etcd'; level: keyof typeof SHARES; servers?: string[] }
  /** The tables whose logs are over their limit, by ID, each with a description of what holds the most. */
  held?: Record<string, string>
}

/** Errors: MetadataUnavailable. */
export async function readShortages(metadata: Pick<Metadata, 'list'>): Promise<ShortageRecord[]> {
  return (await metadata.list(SHORTAGES)).map(({ value }) => JSON.parse(value))
}

export function fullNodes(shortages: Iterable<ShortageRecord>, level: 'full' | 'exhausted' = 'full'): Set<string> {
  return new Set([...shortages].flatMap(({ node, disk }) => (disk === 'exhausted' || disk === level ? node : [])))
}

/**
 * Returns the IDs of the tables with a partition that has at least half of its replicas on `nodes`. These cannot grow.
 * Fewer full disks stop no table, just as the loss of their nodes would not.
 */
export function tablesOn(nodes: Set<string>, partitions: Iterable<PartitionRecord>): Set<string> {
  const tables = new Set<string>()
  for (const { tableId, replicas } of nodes.size > 0 ? partitions : [])
    if (2 * replicas.filter(node => nodes.has(node)).length >= replicas.length) tables.add(tableId)
  return tables
}

/** Returns the IDs of the tables whose disks are full. Errors: MetadataUnavailable. */
export async function readFullTables(metadata: Pick<Metadata, 'list'>): Promise<Set<string>> {
  const nodes = fullNodes(await readShortages(metadata))
  const entries = nodes.size > 0 ? await metadata.list(PARTITIONS) : []
  const partitions = entries.map(({ value }) => parsePartition(value))
  return tablesOn(nodes, partitions)
}
