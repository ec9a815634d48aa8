/** The limits that bound the memory and the waiting time of a connection. */
import { invariant } from '../../base/invariant.ts'
import { networkTimeouts } from '../../base/network/network-timeouts.ts'
import { MAX_FRAME } from './frames.ts'

export type ConnectionLimits = {
  /** The greatest size of a frame in bytes. */
  frame: number
  /** Calls are throttled while this many are pending on a connection. */
  calls: number
  /** Calls are throttled while more bytes than this wait to be sent. */
  unsent: number
  /**
   * The time limit of a call. It exceeds the time that a request may wait for an item that a transaction has locked.
   */
  callMs: number
  connectMs: number
  /** The server is pinged after it has been silent for this long while calls wait. */
  quietMs: number
  /** The connection is closed after this much silence. */
  deadMs: number
}

export const LIMITS: ConnectionLimits = {
  frame: MAX_FRAME,
  calls: 8192,
  unsent: 64 * 1024 * 1024,
  callMs: networkTimeouts({}).nodeCallMs,
  connectMs: 2000,
  quietMs: 1000,
  deadMs: 4000,
}
invariant(LIMITS.quietMs < LIMITS.deadMs, 'a silent server must be pinged before its connection is closed')
invariant(LIMITS.deadMs < LIMITS.callMs, 'a dead connection must be noticed before its calls time out')
