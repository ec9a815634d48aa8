/** Tells callers where the logs of the partitions that this process leads end, and sends only what has changed. */

import { randomInt } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import type { Leader } from '../../engine/replica/leader.ts'
import type { Position } from '../../ports/log/log.ts'
import type { EndsAnswer } from '../state/leaders.ts'

type Led = { id: string; leader: Pick<Leader, 'settledEnd'> | undefined }

export class EndJournal {
  readonly #clock: Clock
  /** Each partition's last observed end, and the version at which it was first observed. */
  readonly #ends = new Map<string, { end: Position | null; version: number }>()
  /** The first version is random, so that a version from another process is not mistaken for one of these. */
  #version = randomInt(2 ** 47)
  /** Callers with an older version get all ends, because a partition has left since. */
  #oldest = this.#version

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** `since` is the version of an earlier answer, or 0. */
  answer(partitions: Iterable<Led>, since: number): EndsAnswer {
    const time = this.#clock.now()
    const isComplete = since < this.#oldest || since > this.#version
    const ends: EndsAnswer['ends'] = []
    const led: string[] = []
    for (const { id, leader } of partitions) {
      if (!leader) continue
      const end = leader.settledEnd ?? null
      if (this.#ends.get(id)?.end !== end) this.#ends.set(id, { end, version: ++this.#version })
      if (isComplete || this.#ends.get(id)!.version > since) ends.push([id, end])
      led.push(id)
    }
    if (led.length === this.#ends.size) return { version: this.#version, time, isComplete, ends }
    const staying = new Set(led)
    for (const id of this.#ends.keys()) if (!staying.has(id)) this.#ends.delete(id)
    this.#oldest = ++this.#version
    return { version: this.#version, time, isComplete: true, ends: led.map(id => [id, this.#ends.get(id)!.end]) }
  }
}
