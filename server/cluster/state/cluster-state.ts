/** All records that describe the cluster, read once or kept up to date by watches. */

import type { TableRecord } from '../../data/model/table.ts'
import {
  CONTROLLER,
  DELETED_TABLES,
  DOWN_NODES,
  DRAINS,
  LEADERS,
  NODES,
  PARTITIONS,
  PLACEMENTS,
  SYSTEM_TABLES,
  TABLES,
} from '../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { Impairments } from './health/impairments.ts'
import {
  type ControllerRecord,
  type DrainRecord,
  isTokensKey,
  type LeaderRecord,
  type NodeDownRecord,
  type NodeRecord,
  type PartitionRecord,
  parseNode,
  parsePartition,
} from './records.ts'

/** A record and the version of its metadata key. */
export type Versioned<R> = { record: R; version: number }

export class ClusterState {
  /** The live storage nodes, by name. */
  readonly nodes = new WatchedMap<NodeRecord>(NODES, ({ value }) => parseNode(value))
  readonly partitions = new WatchedMap<Versioned<PartitionRecord>>(PARTITIONS, ({ value, version }) => ({
    record: parsePartition(value),
    version,
  }))
  /** The leaders that are ready, by partition. */
  readonly leaders = new WatchedMap(LEADERS, parseReadyLeader)
  /** The unparsed placement records, by qualified table name. */
  readonly placements = new WatchedMap(PLACEMENTS, ({ value }) => value)
  readonly drains = new WatchedMap<DrainRecord>(DRAINS)
  readonly downNodes = new WatchedMap<NodeDownRecord>(DOWN_NODES)
  readonly impairments = new Impairments()
  readonly #controller = new WatchedMap<ControllerRecord>(CONTROLLER)
  readonly #tables = [TABLES, SYSTEM_TABLES, DELETED_TABLES].map(prefix => new WatchedMap(prefix, parseTable))
  readonly #maps = [
    this.nodes,
    this.partitions,
    this.leaders,
    this.placements,
    this.drains,
    this.downNodes,
    this.impairments,
    this.#controller,
    ...this.#tables,
  ]

  /** The settings of the controller, or undefined if none is running. */
  get controller(): ControllerRecord | undefined {
    return this.#controller.get('')
  }

  /** All tables, except those whose deletion is complete. */
  get existingTables(): TableRecord[] {
    return this.#tables.slice(0, -1).flatMap(tables => [...tables.values()])
  }

  /** All tables that have partitions: users' tables, hidden tables, and deleted tables with readable streams. */
  get tables(): TableRecord[] {
    return this.#tables.flatMap(tables => [...tables.values()])
  }

  /** Reads the current records. Errors: MetadataUnavailable. */
  static async read(metadata: Metadata): Promise<ClusterState> {
    const state = new ClusterState()
    await Promise.all(state.#maps.map(map => map.load(metadata)))
    return state
  }

  /** Keeps the records up to date until `stop`, and calls `onChange` after each change. */
  async watch(metadata: Metadata, onChange: () => void): Promise<void> {
    for (const map of this.#maps) await map.start(metadata, onChange)
  }

  stop(): void {
    for (const map of this.#maps) map.stop()
  }
}

function parseTable({ key, value }: MetadataEntry): TableRecord | undefined {
  const isTable = !key.startsWith(SYSTEM_TABLES) || isTokensKey(key)
  return isTable ? (JSON.parse(value) as TableRecord) : undefined
}

/** Parses a leader record, and returns undefined if the leader is not ready to serve. */
export function parseReadyLeader({ value }: MetadataEntry): LeaderRecord | undefined {
  const record = JSON.parse(value) as LeaderRecord
  return record.epoch > 0 ? record : undefined
}
