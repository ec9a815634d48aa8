/**
 * Marks a NATS server that is much slower than the others of its set.
 *
 * Nothing runs until an append is slow. One process then probes the servers, for as long as appends are slow or a
 * server is marked, and sends its findings to the others. Every process applies outlier ejection (base/load/outliers.ts) to
 * them. The messages only guide placement, so lost ones endanger no entry.
 */

import { Periodic } from '../../../../base/async/periodic.ts'
import { type Cases, outliersOf, review, roomAmong } from '../../../../base/load/outliers.ts'
import type { Logger } from '../../../../base/logger.ts'
import type { Random } from '../../../../base/random.ts'
import type { Address, NatsStreams } from '../streams.ts'
import { type Finding, networkMs, Probe, type ProbeDeps, SLOW_MS } from './probe.ts'

export type WatchDeps = ProbeDeps & {
  nats: Pick<NatsStreams, 'notify' | 'listen'>
  prefix: string
  /** Returns a subject of an idle stream in each set of servers. */
  probed(): Address[]
  /** It is called when a further server is marked. */
  onMarked(): void
  random: Random
  logger?: Logger
}

/** The findings are listed by their probed streams. A message without them announces that the sender will probe. */
type Message = { id: string; findings?: [stream: string, Finding][] }

/** One process probes, because the messages of many would queue up at a slow server. */
type Role = 'listener' | 'prober'

const ROUND_MS = 500
/** The servers are probed for this long after a slow append. */
const SUSPICION_MS = 5000
/** Another process takes over if the prober is silent for this long, in addition to the time that a probe takes. */
const SILENCE_MS = 2000

export class SlowServerWatch {
  readonly #deps: WatchDeps
  readonly #id: string
  readonly #subject: string
  readonly #rounds: Periodic
  readonly #probes = new Map<string, Probe>()
  /** The cases of each set, by its probed stream. */
  readonly #sets = new Map<string, { cases: Cases; room: number }>()
  #role: Role = 'listener'
  /** These times are monotonic. */
  #suspectsUntil = Number.NEGATIVE_INFINITY
  #listensUntil = Number.NEGATIVE_INFINITY
  /** It is set while the watch runs. */
  #unlisten: (() => void) | undefined

  constructor(deps: WatchDeps) {
    this.#deps = deps
    this.#id = deps.random.uuid()
    this.#subject = `${deps.prefix}.waits`
    this.#rounds = new Periodic(deps.clock, ROUND_MS, () => this.#round())
  }

  /** The names of the marked servers. */
  get marked(): string[] {
    return [...this.#sets.values()].flatMap(({ cases }) => [...cases].flatMap(([name, c]) => (c.isMarked ? name : [])))
  }

  start(): void {
    const { nats, logger } = this.#deps
    this.#unlisten = nats.listen(this.#subject, data => {
      try {
        this.#hear(JSON.parse(Buffer.from(data).toString()))
      } catch (err) {
        logger?.warn({ err, subject: this.#subject }, 'a message about the speed of NATS cannot be read')
      }
    })
  }

  stop(): void {
    this.#unlisten?.()
    this.#unlisten = undefined
    this.#rounds.stop()
  }

  /** It is called after a slow append. */
  suspect(): void {
    this.#suspectsUntil = this.#deps.clock.monotonic() + SUSPICION_MS
    this.#wake()
  }

  #wake(): void {
    if (this.#rounds.isStarted || !this.#unlisten) return
    this.#rounds.start()
    this.#rounds.runAfter(0)
  }

  async #round(): Promise<void> {
    const now = this.#deps.clock.monotonic()
    if (now < this.#listensUntil) return
    const cases = [...this.#sets.values()].flatMap(({ cases }) => [...cases.values()])
    const isOpen = cases.some(({ isMarked, outlierSince }) => isMarked || outlierSince !== undefined)
    if (!isOpen && now >= this.#suspectsUntil) {
      this.#role = 'listener'
      this.#review(new Map())
      if (cases.length === 0) this.#rounds.stop()
    } else if (this.#role === 'listener') {
      // If several processes announce themselves, the one with the lowest ID remains.
      this.#role = 'prober'
      this.#send({ id: this.#id })
    } else {
      const findings = (await Promise.all(this.#deps.probed().map(address => this.#probe(address)))).flat()
      this.#send({ id: this.#id, findings })
      this.#review(new Map(findings))
    }
  }

  async #probe(address: Address): Promise<[string, Finding][]> {
    const { stream } = address
    const probe = this.#probes.get(stream) ?? new Probe(address, this.#deps)
    this.#probes.set(stream, probe)
    // Outages of NATS have their own reports.
    const finding = await probe.run().catch(err => this.#deps.logger?.debug({ err, stream }, 'cannot probe NATS'))
    return finding ? [[stream, finding]] : []
  }

  #send(message: Message): void {
    this.#deps.nats.notify(this.#subject, Buffer.from(JSON.stringify(message)))
  }

  /** Errors: the message is malformed. */
  #hear({ id, findings }: Message): void {
    if (typeof id !== 'string') throw new Error('the message is incomplete')
    if (this.#role === 'prober' && id > this.#id) return
    const waits = (findings ?? []).flatMap(([, { waits }]) => waits.map(([, ms]) => ms))
    if (!waits.every(Number.isFinite)) throw new Error('a wait is not a number')
    if (findings) this.#review(new Map(findings))
    this.#role = 'listener'
    // A probe takes up to twice the longest wait, and its other requests cross the network too.
    const probeMs = 2 * Math.max(0, ...waits) + 4 * networkMs(this.#deps)
    this.#listensUntil = this.#deps.clock.monotonic() + SILENCE_MS + probeMs
    this.#wake()
  }

  #review(findings: Map<string, Finding>): void {
    const { clock, onMarked } = this.#deps
    const before = this.marked
    for (const stream of new Set([...this.#sets.keys(), ...findings.keys()])) {
      const known = this.#sets.get(stream)
      const { waits = [], behind = [] } = findings.get(stream) ?? {}
      const room = waits.length > 0 ? roomAmong(waits.length) : (known?.room ?? 0)
      const ailing = new Set([...behind, ...waits.flatMap(([name, ms]) => (ms >= SLOW_MS ? name : []))])
      const outliers = new Set(outliersOf(new Map(waits), SLOW_MS))
      const cases = review(known?.cases ?? new Map(), { ailing, outliers, room, now: clock.monotonic() })
      if (cases.size > 0) this.#sets.set(stream, { cases, room })
      else this.#sets.delete(stream)
    }
    if (this.marked.some(name => !before.includes(name))) onMarked()
  }
}
