/**
 * Serves one pull of a client in rounds. While a server of NATS fails or the consumer elects a leader, it repeats the
 * round, so the client notices only a delay.
 */
import { sleep } from '../../../base/clock.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { GAP_STATUS } from '../publish/gaps.ts'
import type { Grant } from './access.ts'
import { type Client, CONSUMER_NOT_FOUND, errorCodeOf, STREAM_NOT_FOUND } from './answers.ts'
import { awaitsAcknowledgements, gapRefusal, shownAck } from './core/consumers.ts'
import { Refusal } from './core/errors.ts'
import { headOf, type Message, sizeOf } from './core/frames.ts'
import { ACCOUNT } from './core/limits.ts'
import { PullProgress, type Round, type RoundEnd, TIMEOUT } from './core/pull-progress.ts'
import type { PullRequest } from './core/requests.ts'
import type { RoundSize } from './core/round-size.ts'
import { decrypted } from './decryption.ts'
import type { StoredMessage } from './upstream.ts'

export type PullDeps = Client & {
  encryption?: TableKeys
  size: RoundSize
  /** Sends a change to the pull's inbox, or a status if it has no subject. */
  send(message: Partial<Message>): void
  /** NATS deals a consumer's changes to all its waiting pulls, so the pulls of a connection deliver one after another. */
  inOrder(step: () => Promise<void>): Promise<void>
  /** Resolves when the client has read what was sent, or when `signal` is aborted. */
  drained(signal: AbortSignal): Promise<void>
}

/** A round that NATS has not ended this long after its expiry was lost with a server. */
const GRACE_MS = 2000
const RETRY_MS = 250
const HEARTBEAT = headOf([], '100 Idle Heartbeat')
/** Longer timers overflow. */
const MAX_TIMER_MS = 2 ** 31 - 1

export class Pull {
  readonly request: PullRequest
  readonly #deps: PullDeps
  readonly #progress: PullProgress
  /** This ends the waits between rounds when the pull is stopped or expires. */
  readonly #waits = new AbortController()
  #isStopped = false
  #endRound = () => {}

  constructor(deps: PullDeps, request: PullRequest) {
    this.request = request
    this.#deps = deps
    this.#progress = new PullProgress(request.pull, deps.clock.monotonic())
  }

  /** Ends the pull at once. The client gets `status` if it is given. */
  stop(status?: string): void {
    if (this.#isStopped) return
    if (status !== undefined) this.#progress.fail(status)
    if (status !== undefined) this.#sendEnding()
    this.#isStopped = true
    this.#waits.abort()
    this.#endRound()
  }

  /** After an error, the caller must `stop` the pull. Errors: Refusal, and those of `decrypted`. */
  async run(): Promise<void> {
    const { clock, account, access, size, drained } = this.#deps
    const { expiresMs, heartbeatMs } = this.request.pull
    const { signal } = this.#waits
    const progress = this.#progress
    const cancelExpiry = clock.after(Math.min(expiresMs || MAX_TIMER_MS, MAX_TIMER_MS), () => this.#waits.abort())
    let cancelHeartbeat = () => {}
    const beat = () => {
      cancelHeartbeat = clock.after(Math.min(heartbeatMs, MAX_TIMER_MS), () => {
        if (!this.#isStopped) this.#deps.send({ head: HEARTBEAT })
        beat()
      })
    }
    if (heartbeatMs > 0) beat()
    try {
      do {
        await drained(signal)
        await account.turn('round', signal)
        if (signal.aborted) break
        const grant = access.grant(this.request.stream, 'Pull')
        const round = progress.beginRound(clock.monotonic(), size.changes)
        const end = await this.#round(grant, round)
        size.endRound()
        if (end) progress.endRound(round, end)
        else await this.#recover(grant, round)
      } while (!progress.isOver(clock.monotonic()))
      if (!this.#isStopped) this.#sendEnding()
    } finally {
      cancelExpiry()
      cancelHeartbeat()
    }
  }

  /** Returns undefined if NATS did not serve the round to its end. */
  async #round(grant: Grant, round: Round): Promise<RoundEnd | undefined> {
    const { clock, account, inOrder } = this.#deps
    const ended = Promise.withResolvers<RoundEnd | undefined>()
    let isOver = false
    // The first result or error ends the round, and its later steps do nothing.
    const next = (step: () => Promise<void> | void) =>
      inOrder(async () => {
        try {
          if (!isOver && !this.#isStopped) await step()
        } catch (error) {
          isOver = true
          ended.reject(error)
        }
      })
    const end = (result?: RoundEnd) => {
      isOver = true
      ended.resolve(result)
    }
    let [changes, bytes] = [round.batch, round.max_bytes]
    let receivedAt = Number.NEGATIVE_INFINITY
    let status: StoredMessage | undefined
    const receive = (message: StoredMessage) => {
      if (message.reply) {
        const now = clock.monotonic()
        account.delivered(message.size(), now - receivedAt > ACCOUNT.batchGapMs)
        receivedAt = now
        changes -= 1
        bytes -= message.size()
        void next(() => this.#deliver(grant, message))
      } else status = message
      if (changes <= 0 || bytes <= 0) void next(() => end('full'))
      else if (status && changes <= unservedAt(status)) void next(() => end(this.#endOf(status!)))
    }
    this.#endRound = end
    const unsubscribe = await account.upstream.pull(grant, this.request.consumer, round, receive).catch(ignoreOutage)
    if (!unsubscribe) return undefined
    const cancelTimer = clock.after(round.expires / 1e6 + GRACE_MS, () => void next(end))
    try {
      return await ended.promise
    } finally {
      cancelTimer()
      unsubscribe()
    }
  }

  #endOf({ headers }: StoredMessage): RoundEnd | undefined {
    const { code = 0, description = '' } = headers ?? {}
    if (code === 404 || code === 408) return 'empty'
    if (description.startsWith(GAP_STATUS)) throw gapRefusal()
    if (description.includes('Exceeds MaxBytes')) return 'too-large'
    if (code !== 503 && !/Leadership Change|Server Shutdown/.test(description)) this.stop(`${code} ${description}`)
    return undefined
  }

  async #deliver({ stream }: Grant, stored: StoredMessage): Promise<void> {
    const { access, account, encryption, size, send } = this.#deps
    const { subject: reply, place, isRepeated } = shownAck(stored.reply!)
    const message = { ...(await decrypted(stored, encryption)), reply }
    await access.checkShard(stream, stored.subject.slice(stored.subject.lastIndexOf('.') + 1))
    if (this.#isStopped) return
    account.acknowledgements.expect(stream, place)
    size.delivered(stored.size(), isRepeated)
    this.#progress.delivered(sizeOf(message))
    send(message)
  }

  /**
   * Finds out why a round was not served. NATS reacts in the same way to a consumer that does not exist and to one
   * without a leader, so the consumer is looked up.
   */
  async #recover(grant: Grant, round: Round): Promise<void> {
    const { clock, account } = this.#deps
    if (this.#isStopped) return
    const { noWait } = this.request.pull
    if (noWait || account.lookups.isIdle) {
      await account.lookups.admit()
      const info = await account.upstream.askConsumer('INFO', grant, this.request.consumer).catch(ignoreOutage)
      if (info && [CONSUMER_NOT_FOUND, STREAM_NOT_FOUND].includes(errorCodeOf(info)!))
        this.stop('503 Consumer Not Found')
      // NATS does not end a round without an expiry while the consumer waits for acknowledgements.
      else if (info && round.expires === 0 && awaitsAcknowledgements(info)) this.stop(TIMEOUT)
    }
    // A client that does not want to wait must not take an outage for the absence of changes.
    if (noWait) this.stop('503 No Responders')
    await sleep(clock, RETRY_MS, this.#waits.signal)
  }

  #sendEnding(): void {
    const head = this.#progress.ending()
    if (head) this.#deps.send({ head })
  }
}

/**
 * Returns how many changes a round still lacked when NATS ended it. The status can overtake changes, because a
 * replicated consumer sends a change only when a quorum has stored its delivery.
 */
function unservedAt({ headers }: StoredMessage): number {
  return Number(headers?.get('Nats-Pending-Messages') || Number.POSITIVE_INFINITY)
}

/** The pull waits for NATS to return. The status of the cluster reports the outage. */
function ignoreOutage(error: Error): undefined {
  if (error instanceof Refusal && error.status === 503) return undefined
  throw error
}
