/** Invokes a lane's target within the trigger's rate limits, and counts and interprets the results. */

import { doubling, poll } from '../../../base/async/retry.ts'
import { pause, type Signal } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { withoutUrlSecrets } from '../../../data/model/target-url.ts'
import type { TargetClient } from '../call/caller.ts'
import type { TriggerCounters } from '../counters.ts'
import { batchResultOf, type Delivered, eventId, eventText, type WindowPart } from '../event.ts'
import { failureText, type GivenUp } from '../failures.ts'
import type { TriggerSettings } from '../records.ts'
import type { TriggerTarget } from '../targets.ts'
import { needsSplit, type Reply } from './delivery.ts'
import type { Limiter } from './limiter.ts'

export type InvokerDeps = {
  caller: TargetClient
  limiter: Limiter
  counters: TriggerCounters
  /** No call begins after `stopping`, and `calls` aborts the pending ones. */
  stopping: Signal
  calls: AbortSignal
  clock: Clock
  logger: Logger
  uuid(): string
  /** Records the result of the last invocation. */
  result(text: string): void
}

export type InvokedTrigger = {
  target: TriggerTarget
  onFailure: TriggerTarget | undefined
  functionArn: string
  streamArn: string
  shard: string
  settings: TriggerSettings
}

/** A reply with the state of a tumbling window. */
export type StateReply = Reply & { state?: string; isStateTooLarge?: boolean }

const TIMEOUT_SECONDS = 60
const NOTIFY_PAUSES = doubling(500, 10_000)

export class Invoker {
  readonly #trigger: InvokedTrigger
  readonly #deps: InvokerDeps

  constructor(trigger: InvokedTrigger, deps: InvokerDeps) {
    this.#trigger = trigger
    this.#deps = deps
  }

  /** Errors: Aborted, after which the outcome is unknown. */
  async invoke(records: Delivered[], window?: WindowPart): Promise<StateReply> {
    const { stopping, limiter, counters, clock, result } = this.#deps
    const leave = await limiter.enter(ms => pause(clock, ms, stopping))
    try {
      stopping.throwIfAborted()
      counters.invocations += 1
      const reply = await this.#call(records, window)
      if (needsSplit(reply, records)) return reply
      if (reply.kind === 'failed') counters.errors += 1
      result(reply.kind === 'answered' ? 'OK' : `PROBLEM: ${reply.reason}`)
      return reply
    } finally {
      leave()
    }
  }

  async #call(records: Delivered[], window: WindowPart | undefined): Promise<StateReply> {
    const { target, streamArn: source, shard: subject, settings } = this.#trigger
    const { caller, stopping, calls, counters } = this.#deps
    const timeoutMs = (settings.limits.timeoutSeconds ?? TIMEOUT_SECONDS) * 1000
    const { signing } = settings
    const request = { target, source, subject, timeoutMs, signing, signal: calls }
    // A request belongs to only one trace, so the first traced change supplies it.
    const traceparent = records.find(({ trace }) => trace !== undefined)?.trace
    const id = eventId(subject, records, window)
    const outcome = await caller.invoke({ ...request, id, traceparent, body: eventText(records, window) })
    if (calls.aborted) stopping.throwIfAborted()
    if (outcome.kind === 'busy') {
      if (outcome.isThrottled) counters.throttles += 1
      return { kind: 'busy', reason: outcome.reason }
    }
    if (outcome.kind === 'failed') return { ...outcome, reason: `Function call failed: ${outcome.reason}` }
    const wants = { failures: settings.reportsFailures, state: window !== undefined }
    const verdict = batchResultOf(outcome.body, records, wants)
    if ('problem' in verdict) return { kind: 'failed', reason: verdict.problem, status: outcome.status }
    return { kind: 'answered', ...verdict }
  }

  /** Notifies the on-failure destination, and retries until it accepts. Errors: Aborted. */
  async giveUp(records: Delivered[], givenUp: GivenUp): Promise<void> {
    const { onFailure: target, streamArn, shard, functionArn, settings } = this.#trigger
    const { caller, stopping, calls, counters, clock, logger, uuid } = this.#deps
    const requestId = uuid()
    const text = failureText(records, givenUp, { functionArn, streamArn, shard, requestId, now: clock.now() })
    // The path of a webhook can be its token.
    const about = { functionArn: withoutUrlSecrets(functionArn, { hidesPath: true }), shard }
    const { signing } = settings
    const common = { source: streamArn, subject: shard, id: requestId, timeoutMs: TIMEOUT_SECONDS * 1000, signing }
    if (target)
      await poll(clock, { pauseMs: NOTIFY_PAUSES, signal: stopping }, async () => {
        const outcome = await caller.invoke({ ...common, target, body: text, signal: calls })
        if (outcome.kind === 'answered') return true
        const { reason } = outcome
        logger.warn({ ...about, reason }, 'an on-failure destination did not accept a message; retrying')
        return false
      })
    counters.deadLetters += records.length
    logger.warn({ ...about, records: records.length, condition: givenUp.condition }, 'records were given up')
  }
}
