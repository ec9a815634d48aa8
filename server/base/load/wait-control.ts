/**
 * Delay-based congestion control. This one rule adjusts both the windows of the fair queue and the budget of background
 * jobs, so that requests wait about as long as a target. The *pressure* is a measured wait as a multiple of its target:
 *
 *     limit := limit * exp(gain * (1 - pressure)) + step
 *
 * The decrease is multiplicative, and `step` is an additive increase. A limit is stable where `limit * gain * (pressure
 * - 1)` is about `step`. Limits that meet the same queues thus become equal, and the mean wait stays near its target.
 * No rate or round-trip time appears in the rule, so a faster or more distant cluster simply gets larger limits.
 */

/** A single long pause, such as a garbage collection, counts only as `maxPressure`. */
export type Control = { gain: number; step: number; maxPressure: number }

export function nextLimit(limit: number, pressure: number, { gain, step, maxPressure }: Control): number {
  return limit * Math.exp(gain * (1 - Math.min(pressure, maxPressure))) + step
}
