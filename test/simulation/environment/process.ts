/** A simulated process receives its events in order. It receives none while it is frozen or after it is killed. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { Clock } from '../../../server/base/clock.ts'
import type { Random as Identities } from '../../../server/base/random.ts'
import { PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { TURN_MS, type VirtualTime } from './time.ts'

/** The true time at which the simulation starts. */
export const EPOCH = Date.UTC(2030, 0, 1)
/** The maximum relative drift of a clock. */
const DRIFT = 1e-4

/** The kinds of events in an event loop: immediates, I/O and timers. */
type Kind = 'soon' | 'arrival' | 'timer'

/** The probability that a process was frozen while polling, so that it handles I/O before timers afterwards. */
const ASLEEP = 0.5

export class Process {
  readonly name: string
  readonly time: VirtualTime
  /** Each process has its own generator, independent of the others. */
  readonly choices: Random
  /** The revision of the protocol that this process has. */
  revision = PROTOCOL
  isDead = false
  isFrozen = false
  /** Timers fire this much too late, as in an overloaded process. */
  lateMs = 0
  /** The CPU time that a test says the process has used. */
  cpuMs = 0
  /** The offset of the wall clock in milliseconds. */
  skew: number
  readonly #waiting: { happen: () => void; kind: Kind }[] = []
  readonly #start: number
  readonly #rate: number

  constructor(name: string, time: VirtualTime, choices: Random, skew = 0) {
    this.name = name
    this.time = time
    this.choices = choices
    this.skew = skew
    this.#start = choices.below(1e9) - time.now
    this.#rate = 1 + DRIFT * (2 * choices.next() - 1)
  }

  readonly clock: Clock = {
    now: () => Math.floor(EPOCH + this.time.now + this.skew),
    monotonic: () => (this.#start + this.time.now) * this.#rate,
    after: (ms, task) => {
      let cancelled = false
      const due = () => this.event(() => cancelled || task(), 'timer')
      let cancel = this.time.after(ms / this.#rate, () => {
        if (this.lateMs === 0) due()
        else cancel = this.time.after(this.lateMs, due)
      })
      return () => {
        cancelled = true
        cancel()
      }
    },
    soon: task => void this.time.after(TURN_MS, () => this.event(task, 'soon')),
  }

  readonly identities: Identities = {
    uuid: () => {
      const hex = Array.from({ length: 8 }, () => this.choices.below(0x10000).toString(16).padStart(4, '0')).join('')
      return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20)}`
    },
  }

  /** Delivers an event now, or when the process is thawed. */
  event(happen: () => void, kind: Kind = 'arrival'): void {
    if (this.isDead) return
    if (this.isFrozen) this.#waiting.push({ happen, kind })
    else happen()
  }

  freeze(): void {
    this.isFrozen = true
  }

  /** Delivers the queued events, each kind in its own phase of the event loop. */
  thaw(): void {
    this.isFrozen = false
    const phases: Kind[] = ['soon', 'arrival', 'timer']
    if (!this.choices.chance(ASLEEP)) phases.push(...phases.splice(1, 1))
    const waiting = Map.groupBy(this.#waiting.splice(0), ({ kind }) => kind)
    for (const [place, kind] of phases.entries())
      for (const { happen } of waiting.get(kind) ?? [])
        this.time.after((2 * place + 1) * TURN_MS, () => this.event(happen, kind))
  }

  kill(): void {
    this.isDead = true
    this.#waiting.length = 0
  }
}
