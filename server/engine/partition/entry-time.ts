/**
 * Tracks the times of a partition's entries in its applied state. engine/replica/writes/logical-clock.ts explains the rules.
 */
import type { AppliedState } from '../store/rows.ts'

/** A logical clock leads the wall clock by at most this much. A time beyond it comes from a clock that was wrong. */
export const MAX_LEAD_MS = 5 * 60_000

export function isFarAhead(time: number, now: number): boolean {
  return time > now + MAX_LEAD_MS
}

/** Notes the time of the entry after `state.position`. Stored entries can have small steps back, which are ignored. */
export function applyTime(state: AppliedState, time: number): void {
  const { time: before = 0 } = state
  if (isFarAhead(before, time)) {
    state.steppedBackAt = state.position + 1
    state.time = time
  } else state.time = Math.max(before, time)
}
