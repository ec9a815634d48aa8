/** The records of tables, partitions and nodes in the metadata. Member names are a stored format and must not change. */

import { crc32 } from 'node:zlib'
import type { PartitionSchema } from '../../engine/partition/schema.ts'
import type { HandedOver } from '../../engine/replica/seal.ts'
import {
  CREATED_STORES,
  DELETED_TABLES,
  DOWN_NODES,
  DRAINS,
  LEADERS,
  NEXT_LEADERS,
  NODES,
  PARTITIONS,
  PLACEMENTS,
  SYSTEM_TABLES,
  TABLES,
} from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

/** A realm is the namespace of table names: one account in one region. */
export type Realm = { account: string; region: string }

/** The record of a live storage node. It is bound to the node's lease. */
export type NodeRecord = {
  node: string
  /** The RPC address, such as `http://127.0.0.1:9101`. It is undefined in embedded mode. */
  address?: string
  zone: string
  /** The node's pool. Each table is placed in one pool. */
  pool: string
  role: 'storage'
  /** The newest layout of logs and files. Only version 0.8 reads it, to place replicas and to raise their format. */
  format: number
  /** See protocol.ts. */
  protocol?: number
  /** This is set if the node has a key provider. */
  encrypts?: boolean
}

/** The pool of nodes and tables that do not name one. */
export const DEFAULT_POOL = 'default'

/** The desired placement of a table. The record may exist before the table; existing replicas are moved to match it. */
export type PlacementRecord = {
  pool: string
  /** The number of replicas per partition. There are fewer while the pool has too few nodes. */
  replicas: number
  /** The initial number of partitions of the table and of each global index. */
  partitions: number
  /** The allowed zones. All zones are allowed if this is absent. */
  zones?: string[]
  /** The zone of the preferred leaders. It is a setting of the servers, and the same for all tables. */
  home?: string
}

/** Marks a node whose replicas must move away. `since` is in epoch milliseconds. */
export type DrainRecord = { since: number }

/** Marks a node that holds replicas and is down. `since` is when that was noticed, in epoch milliseconds. */
export type NodeDownRecord = {
  since: number
  zone?: string
  pool?: string
  /** The node was marked for a lack of CPU. It may be running, but too slow to get a new lease. */
  wasStarved?: boolean
}

/** The settings of the current controller, published for status reports. The record is bound to its lease. */
export type ControllerRecord = {
  /** The placement of tables without a placement record. */
  placement: PlacementRecord
  /** A node that is down for this long counts as lost. */
  repairAfterMs: number
  /** The controller's `--auth` mode. Embedded servers do not publish it. */
  authentication?: 'open' | 'permissive' | 'required'
}

export type MoveReason = 'repair' | 'drain' | 'placement' | 'replicas' | 'zones' | 'spread'

/** A move adds a replica, removes one, or replaces one with another. */
export type Move = {
  /** The node that copies a replica's store and follows the log. It joins `replicas` when it has caught up. */
  joining?: string
  /** The node that is removed from `replicas` as soon as enough others are healthy. */
  leaving?: string
  /** The replica that should send the copy. */
  source?: string
  /** The time since which the copy has failed without progress, in epoch milliseconds. */
  failingSince?: number
  why: MoveReason
  /** The start of the move in epoch milliseconds. */
  since: number
}

/** Assigns a partition to nodes. API servers write these records, and storage nodes watch them. */
export type PartitionRecord = {
  id: string
  tableId: string
  /** The nodes that hold a replica. The first is the preferred leader. */
  replicas: string[]
  /** The name of the log that recovery has put in the place of a lost one. */
  log?: string
  /** Why no replica serves until recovery has chosen one history (INV-R10). */
  halted?: string
  /** The partition began as a clone of its parent's store, so its log does not have all of its rows (INV-G4). */
  isFork?: true
  /** It began with a store that this attempt at a restore or import has built. Its log lacks those rows too. */
  builtBy?: string
  /** It was created for an index that is added to an existing table. */
  isAdded?: true
  move?: Move
  /**
   * Requests a leadership transfer to this replica. `since` is in epoch milliseconds. After an urgent request, the leader
   * steps down even if it cannot reach that replica.
   */
  lead?: { node: string; since: number; isUrgent?: true }
  /**
   * The schema of a partition of the client tokens. For other partitions, the stored one is absent or outdated, and
   * storage nodes derive it (tables/derived-schemas.ts).
   */
  schema?: PartitionSchema
}

/** Names a partition's leader and reports its progress. The record is bound to the leader's lease. */
export type LeaderRecord = {
  node: string
  /** The number of the node's additional process that leads. It is absent for the main process. */
  process?: number
  /** The ID of the lease. */
  lease: string
  /** The leader's epoch, or 0 until it is ready to serve. */
  epoch: number
  schemaVersion: number
  /** The IDs of the global indexes that this partition has finished backfilling. */
  built: string[]
  /** The partition is being deleted, and no other partition needs its transaction decisions. */
  closed: boolean
  /** The final state of a split or merged partition. It is set when the children have all of its rows. */
  sealed?: HandedOver
  /** The child of a fork may take over (INV-H5). */
  isReady?: true
}

/** The values of a key under `CREATED_STORES` before and after the store is created. */
export const STORE_BEGUN = '{"begun":true}'
export const STORE_MADE = '{}'

/** Returns the mark of a store whose partition a recovery has replaced. Such a store is renamed instead of deleted. */
export function replacedMark(time: number): string {
  return JSON.stringify({ replacedAt: time })
}

export function replacedAt(mark: string | undefined): number | undefined {
  return (JSON.parse(mark ?? '{}') as { replacedAt?: number }).replacedAt
}

/** Returns an ID that sorts by time, such as `01700000000000-1a2b3c4d`. */
export function stampedId(time: number, uuid: string): string {
  return `${String(time).padStart(14, '0')}-${uuid.slice(0, 8)}`
}

/** Extracts the realm from a key of the form `<kind>/<account>/<region>/...`. */
export function realmOf(key: string): Realm {
  const [, account = '', region = ''] = key.split('/', 3)
  return { account, region }
}

/** Keeps the entries of all accounts in one region. */
export function inRegion<E extends { key: string }>(entries: E[], region: string): E[] {
  return entries.filter(({ key }) => realmOf(key).region === region)
}

export function tablesPrefix({ account, region }: Realm): string {
  return `${TABLES}${account}/${region}/`
}

/** The keys under this prefix hold deleted tables whose streams can still be read, by table ID. */
function deletedTablesPrefix({ account, region }: Realm): string {
  return `${DELETED_TABLES}${account}/${region}/`
}

/** Returns the key to which the table record at `key` moves when the table is deleted. */
export function deletedTableKey(key: string, id: string): string {
  return deletedTablesPrefix(realmOf(key)) + id
}

export function tableKey(realm: Realm, name: string): string {
  return tablesPrefix(realm) + name
}

/** This key holds the record of the hidden table of client tokens (cluster/router/idempotency-tokens.ts). */
export function tokensKey({ account, region }: Realm): string {
  return `${SYSTEM_TABLES}${account}/${region}/tokens`
}

export function isTokensKey(key: string): boolean {
  return key.startsWith(SYSTEM_TABLES) && key.endsWith('/tokens')
}

export function partitionKey(id: string): string {
  return PARTITIONS + id
}

export function leaderKey(id: string): string {
  return LEADERS + id
}

export function nextKey(id: string): string {
  return NEXT_LEADERS + id
}

export function nodeKey(node: string): string {
  return NODES + node
}

/** `table` is a qualified name. */
export function placementKey(table: string): string {
  return PLACEMENTS + table
}

export function drainKey(node: string): string {
  return DRAINS + node
}

export function nodeDownKey(node: string): string {
  return DOWN_NODES + node
}

export function madeKey(id: string, node: string): string {
  return `${CREATED_STORES}${id}/${node}`
}

export function parsePartition(value: string): PartitionRecord {
  return JSON.parse(value) as PartitionRecord
}

export function parseNode(value: string): NodeRecord {
  return JSON.parse(value) as NodeRecord
}

/** Returns the live storage nodes. Errors: MetadataUnavailable. */
export async function listNodes(metadata: Pick<Metadata, 'list'>): Promise<NodeRecord[]> {
  return (await metadata.list(NODES)).map(({ value }) => parseNode(value))
}

/** Returns the nodes that have the partition's store or are copying it. */
export function holdersOf({ replicas, move }: Pick<PartitionRecord, 'replicas' | 'move'>): string[] {
  return move?.joining === undefined ? replicas : [...replicas, move.joining]
}

/** Returns the name of the partition's log. */
export function logOf({ id, log = id }: PartitionRecord): string {
  return log
}

/**
 * Names the successor of a lost log, so that no process of the old one can append to it. It continues after `base`. An
 * interrupted recovery's log is used again only for the same `repair`.
 */
export function renewedLogName({ id, log = '' }: PartitionRecord, base: number, repair?: object): string {
  const name = `${id}_${Number(log.split('_')[1] ?? 0) + 1}_${base}`
  return repair ? `${name}_${crc32(JSON.stringify(repair)).toString(16)}` : name
}

export function partitionOfLog(name: string): string {
  return name.split('_')[0]!
}

export function isRenewedLog(name: string): boolean {
  return name.includes('_')
}
