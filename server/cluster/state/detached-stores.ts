/**
 * A *detached* store belongs to no replica. It is the frozen copy that a snapshot reads, or the store that a restore or
 * import builds. A storage node keeps it, also across restarts, for as long as its parallel job exists.
 */
import type { BeginRequest, LoadRequest, ReadBack, ReadRequest } from '../../engine/detached/builder.ts'
import type { ObjectRequest, RowObject } from '../../engine/detached/frozen.ts'
import type { Totals } from '../../engine/store/foreign-rows.ts'
import type { Position } from '../../ports/log/log.ts'

/** `attempt` names the parallel job. */
export type Detached = { attempt: string; partition: string; tableId: string }

/** The session changes whenever the node may have lost rows that were not synced. */
export type InSession = { session: string }

/** `room` is the free space beyond the reserve. */
export type NodeSpace = { room: number; volumeBytes: number }

/** `received` counts bytes. */
export type CopyState = { isRunning: boolean; received: number }

/** Every method may be repeated. Errors: WorkLost; NotLeading if the node is unreachable or not able; those of its disk. */
export type DetachedStores = {
  /** It has no `space` if the node keeps no stores. */
  measure(request: object): Promise<{ space?: NodeSpace }>

  /**
   * Copies the node's replica once it has applied `start`. The copy has no entry after `scanned`, which is absent while
   * the copy is not ready.
   */
  freeze(request: Detached & { start: Position }): Promise<{ scanned?: Position }>
  readObject(request: Detached & ObjectRequest): Promise<RowObject>
  /** Deletes a frozen copy. */
  discard(request: Detached): Promise<object>

  /** See engine/detached/builder.ts. */
  begin(request: Detached & BeginRequest): Promise<object>
  load(request: Detached & LoadRequest): Promise<InSession>
  readBack(request: Detached & ReadRequest): Promise<ReadBack & InSession>
  sync(request: Detached): Promise<InSession>
  /** Leaves the store for the replica of its partition. */
  complete(request: Detached & { totals: Totals }): Promise<object>
  /** Copies the complete store of the node `from` in the background, for this node's replica. It tries only once. */
  copy(request: Detached & { from: string }): Promise<CopyState>
}

export const DETACHED_CALLS = [
  'measure',
  'freeze',
  'readObject',
  'discard',
  'begin',
  'load',
  'readBack',
  'sync',
  'complete',
  'copy',
] as const satisfies (keyof DetachedStores)[]
