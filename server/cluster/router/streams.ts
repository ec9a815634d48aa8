/** Gives access to the streams of all tables, including tables deleted in the last 24 hours. */

import type { Clock } from '../../base/clock.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { ChangesPage, ChangesRequest, ShardState } from '../../engine/partition/command.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import { allRecords, type Tables } from '../state/database.ts'
import type { Leaders } from '../state/leaders.ts'
import { isSealing } from '../state/tables/table-partitions.ts'
import { type StreamRecord, streamsOf } from '../state/tables/table-streams.ts'
import { callLeader } from './leader-client.ts'

/** The interface for API handlers. A `partition` argument must belong to the stream. */
export interface Streams {
  /** Lists streams in ARN order, optionally only those of current and deleted tables with this name. */
  list(table?: string): StreamRecord[]
  find(table: string, label: string): StreamRecord | undefined
  /**
   * Returns undefined if the partition does not have the stream yet, or no longer. It waits for a new partition of an
   * enabled stream. Errors: InternalServerError.
   */
  shard(stream: StreamRecord, partition: string): Promise<ShardState | undefined>
  /**
   * Reads a page of changes. It returns undefined if the partition does not have the stream. Errors:
   * InternalServerError.
   */
  read(partition: string, request: ChangesRequest): Promise<ChangesPage | undefined>
}

export type StreamDeps = {
  tables: Pick<Tables, 'find' | 'list' | 'records'>
  remains: { list(): TableRecord[] }
  leaders: Leaders
  clock: Clock
}

export class ClusterStreams implements Streams {
  readonly #deps: StreamDeps

  constructor(deps: StreamDeps) {
    this.#deps = deps
  }

  list(table?: string): StreamRecord[] {
    const { tables, remains, clock } = this.#deps
    const current = table === undefined ? allRecords(tables) : [tables.find(table) ?? []].flat()
    const streams = current
      .concat(remains.list())
      .filter(({ name, stream, pastStreams }) => (stream || pastStreams) && (table === undefined || name === table))
      .flatMap(record => streamsOf(record, clock.now()))
    return streams.sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  }

  find(table: string, label: string): StreamRecord | undefined {
    const { tables, clock } = this.#deps
    const record = tables.find(table)
    const own = record && streamsOf(record, clock.now()).find(stream => stream.label === label)
    return own ?? this.list(table).find(stream => stream.label === label)
  }

  shard(stream: StreamRecord, partition: string): Promise<ShardState | undefined> {
    const { leaders, clock } = this.#deps
    return callLeader(leaders, clock, partition, async ({ changes }) => {
      const state = await changes.shard(stream.label)
      if (!state && isDue(stream, partition)) throw new NotLeading('the partition has not opened its shard yet')
      return state
    })
  }

  read(partition: string, request: ChangesRequest): Promise<ChangesPage | undefined> {
    const { leaders, clock } = this.#deps
    return callLeader(leaders, clock, partition, ({ changes }) => changes.read(request))
  }
}

/**
 * INV-S8: the children of a split open their shards a moment after the table record names them, and must not be
 * reported as missing meanwhile. A partition that was already sealed when the stream was enabled has no shard.
 */
function isDue({ status, table }: StreamRecord, partition: string): boolean {
  return status === 'ENABLED' && !isSealing(table, partition) && table.partitions.some(({ id }) => id === partition)
}

/** Returns the part of the ARN that determines its order. */
function nameOf({ table, label }: StreamRecord): string {
  return `${table.name}/stream/${label}`
}
