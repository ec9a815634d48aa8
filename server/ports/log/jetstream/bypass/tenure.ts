/**
 * The appends of one process to a log, from when it has learned the log's end. If the log's stream does not answer, the
 * entries are also stored in a spare stream and acknowledged from there. They still reach the log, in order.
 *
 * INV-L5  An entry that was acknowledged from a bypass is the only one that its position in the log can get. Each process
 * takes the claim and empties the previous bypass before it appends. It begins a bypass only while it holds the claim,
 * and only after the log has stored an append that it sent with that claim, which fences all earlier holders.
 */
import { type Clock, sleep } from '../../../../base/clock.ts'
import { SingleFlight } from '../../../../base/single-flight.ts'
import type { LoggedEntry, Position } from '../../log.ts'
import type { AppendOutcome, Transport } from '../appender.ts'
import { type Home, inZone, zoneOf } from '../places/directory.ts'
import { unknown } from '../streams.ts'
import type { Claims } from './claims.ts'

export type TenureDeps = {
  log: string
  home(): Home
  send: Transport['send']
  claims: Claims | undefined
  clock: Clock
}

/** An entry that the log has not stored yet. It is due when it has waited for long enough to be bypassed. */
type Pending = LoggedEntry & { state: 'waiting' | 'due' | 'acknowledged'; acknowledge(): void }

/** One try to bypass the log. `end` and `sequence` belong to its last entry. */
type Attempt = { id: string; end: Position; sequence?: number; isNamed?: boolean }

/** `isUsed` means that the spare stream or the claim's record may have to be cleaned. */
type Claim = { token: string; spare: Home | undefined; attempt?: Attempt; isUsed?: boolean }

/** An append waits this long for its stream. That is far longer than a sync, even on a busy disk. */
const PATIENCE_MS = 1000
/** During a bypass, appends wait this long, so that they are few and the stream can catch up when it is back. */
const PACE_MS = 50
const RETRY_MS = 100

export class Tenure {
  readonly #deps: TenureDeps
  readonly #work = new SingleFlight(() => this.#bypassAndClean())
  readonly #pending: Pending[] = []
  /** The claim that was taken for the append at this position, which is not stored yet. */
  #taken: { position: Position; token: string | undefined } | undefined
  #claim: Claim | undefined
  #hasFailed = false

  constructor(deps: TenureDeps) {
    this.#deps = deps
  }

  /** The entries that are only in the bypass. */
  get bypassed(): LoggedEntry[] {
    return this.#pending.filter(({ state }) => state === 'acknowledged')
  }

  /** Makes one attempt to store an entry in the log. */
  send(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    const { send, home } = this.#deps
    const needsClaim = !this.#claim && zoneOf(home()) !== undefined
    const sent = needsClaim ? this.#claimAndSend(position, bytes) : send(position, bytes)
    if (this.#pending.find(entry => entry.position === position)?.state !== 'acknowledged') return sent
    // The next leader has copied the entry, and may even have trimmed it.
    return sent.then(outcome => (outcome.kind === 'taken' ? { kind: 'stored' } : outcome))
  }

  async #claimAndSend(position: Position, bytes: Uint8Array): Promise<AppendOutcome> {
    const { log, home, send, claims, clock } = this.#deps
    if (!claims) return { ...unknown('this log cannot be appended to without the metadata'), final: true }
    try {
      if (this.#taken?.position !== position) this.#taken = { position, token: await claims.take(log, position, send) }
    } catch (error) {
      await sleep(clock, RETRY_MS)
      return unknown((error as Error).message)
    }
    const { token } = this.#taken
    const outcome = await send(position, bytes)
    const spare = inZone(home(), claims.options.zone)
    if (outcome.kind === 'stored' && token) this.#claim = { token, spare: spare === home() ? undefined : spare }
    return outcome
  }

  /** Resolves when the entry is `stored` in the log, or earlier if it is stored in a bypass. */
  durable(position: Position, bytes: Uint8Array, stored: Promise<void>): Promise<void> {
    const waitMs = this.#pending[0]?.state === 'acknowledged' ? PACE_MS : PATIENCE_MS
    return new Promise((acknowledge, reject) => {
      const pending: Pending = { position, bytes, state: 'waiting', acknowledge }
      this.#pending.push(pending)
      const cancel = this.#deps.clock.after(waitMs, () => {
        if (pending.state === 'waiting') pending.state = 'due'
        if (this.#claim?.spare) void this.#work.run()
      })
      const fail = (error: Error) => {
        cancel()
        this.#hasFailed = true
        reject(error)
      }
      stored.then(() => {
        cancel()
        this.reached(position)
        acknowledge()
      }, fail)
    })
  }

  /** Records that the log has stored the entries up to a position. */
  reached(position: Position): void {
    while (this.#pending.length > 0 && this.#pending[0]!.position <= position)
      if (this.#pending.shift()!.state !== 'waiting') this.clean()
  }

  /** Ends a bypass that is no longer needed. Call it now and then, because it can fail. */
  clean(): void {
    if (this.#claim?.isUsed && this.#pending[0]?.state !== 'acknowledged') void this.#work.run()
  }

  async #bypassAndClean(): Promise<void> {
    const { clock } = this.#deps
    const isDue = () => !this.#hasFailed && this.#pending.some(({ state }) => state === 'due')
    while (this.#claim?.spare && isDue()) await this.#bypass(this.#claim).catch(() => sleep(clock, RETRY_MS))
    if (this.#claim?.isUsed && this.bypassed.length === 0) await this.#end(this.#claim).catch(() => {})
  }

  /** A new attempt stores all pending entries again, so it can replace an earlier one. */
  async #bypass(claim: Claim): Promise<void> {
    const { log, claims } = this.#deps
    const spare = claims!.spare(log, claim.spare!)
    const attempt: Attempt = claim.attempt ?? { id: claims!.options.uuid(), end: 0 }
    // The attempt continues only if all of its appends succeed.
    claim.attempt = undefined
    claim.isUsed = true
    for (const entry of this.#pending.filter(({ position }) => position > attempt.end)) {
      attempt.sequence = await spare.append(attempt.id, entry, attempt.sequence)
      attempt.end = entry.position
    }
    claim.attempt = attempt
    // It is named after its first message, so that the next leader's seal comes later.
    attempt.isNamed ||= await this.#setBypass(claim, attempt.id)
    if (!attempt.isNamed) return
    for (const entry of this.#pending) {
      if (entry.position > attempt.end) break
      entry.state = 'acknowledged'
      entry.acknowledge()
    }
  }

  /** The next leader then does not depend on the spare stream. */
  async #end(claim: Claim): Promise<void> {
    const spare = this.#deps.claims!.spare(this.#deps.log, claim.spare!)
    claim.attempt = undefined
    const seal = await spare.seal().catch(() => undefined)
    if (!(await this.#setBypass(claim, undefined)) || seal === undefined) return
    await spare.purge(seal)
    claim.isUsed = false
  }

  async #setBypass(claim: Claim, attempt: string | undefined): Promise<boolean> {
    const { log, claims } = this.#deps
    const isHeld = await claims!.setBypass(log, claim.token, attempt ? { spare: claim.spare!, attempt } : undefined)
    if (!isHeld && this.#claim === claim) this.#claim = this.#taken = undefined
    return isHeld
  }
}
