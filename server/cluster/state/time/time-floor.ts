/**
 * The *time floor* is a time in the metadata. Every new leader gives its writes later times.
 * engine/replica/writes/logical-clock.ts explains why.
 */

import { SingleFlight } from '../../../base/async/single-flight.ts'
import { type Clock, isReliable } from '../../../base/clock.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import { TIME_FLOOR } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'

export type TimeFloorDeps = { metadata: Pick<Metadata, 'get' | 'commit'>; clock: Clock }

/** Concurrent calls share their requests. The methods throw MetadataUnavailable. */
export class TimeFloor {
  readonly #deps: TimeFloorDeps
  readonly #reads = new SingleFlight(async () => Number((await this.#deps.metadata.get(TIME_FLOOR))?.value ?? 0))
  readonly #writes = new SingleFlight(() => this.#write())
  /** The latest time that the next write must cover. */
  #wanted = 0

  constructor(deps: TimeFloorDeps) {
    this.#deps = deps
  }

  read(): Promise<number> {
    return this.#reads.run()
  }

  /** Returns the present time for a cut, which must not come from a wrong clock. Errors: the time is not reliable. */
  now(): number {
    const { clock } = this.#deps
    if (isReliable(clock)) return clock.now()
    throw new Error('this server cannot confirm its time, because most clocks of the cluster are away or disagree')
  }

  /** Resolves when the floor is at least `time`. A time that is far ahead is ignored, because leaders would drop it. */
  async raise(time: number): Promise<void> {
    if (this.#isWrong(time)) return
    this.#wanted = Math.max(this.#wanted, time)
    await this.#writes.run()
  }

  #isWrong(time: number): boolean {
    const { clock } = this.#deps
    return isReliable(clock) && isFarAhead(time, clock.now())
  }

  async #write(): Promise<void> {
    const { metadata } = this.#deps
    const time = this.#wanted
    this.#wanted = 0
    while (true) {
      const { value = 0, version = 0 } = (await metadata.get(TIME_FLOOR)) ?? {}
      if (Number(value) >= time && !this.#isWrong(Number(value))) return
      const puts = [{ key: TIME_FLOOR, value: String(time) }]
      if (await metadata.commit({ guards: [{ key: TIME_FLOOR, version }], puts })) return
    }
  }
}
