/** The method with which processes compare their clocks; see ../clock-exchange.ts. */
import type { ClockReading } from '../../state/time/cluster-clock.ts'
import { json, optional } from '../codecs.ts'
import { nodeMethod } from '../method.ts'

/** The offsets of the readings are from the node's monotonic clock, which showed `at` during the call. */
export type ClocksAnswer = { at: number; readings: ClockReading[] }

/**
 * The node's main process answers this itself. An API server passes its own reading, as an offset from that same
 * monotonic clock.
 */
export const clocks = nodeMethod('clocks', optional(json<ClockReading>()), json<ClocksAnswer>(), () => {
  throw new Error('this process does not compare clocks')
})
