/**
 * Both sides of a leadership transfer, during which requests wait briefly and none fails. The old leader refuses new
 * writes, finishes the proposed ones, steps down and redirects callers to the target. README.md lists the steps.
 */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Logger } from '../../../base/logger.ts'
import { MAX_ROUND_TRIP_MS, networkTimeouts } from '../../../base/network/network-timeouts.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import type { TransferState } from '../../../engine/replica/log/replica-progress.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'

/** The timeout for finishing proposed writes. */
const RETIRE_MS = 2000
/** The time that the target has to take over. After that, a normal election follows. */
const SUCCEED_MS = 2000

export type TransferDeps = { nodeClient: NodeClient; clock: Clock; logger: Logger }

/** `isExpecting` means that the target confirmed the announcement and holds requests until it leads. */
export type TransferTarget = { node: string; isExpecting: boolean }

export class LeadershipTransfer {
  readonly #partition: string
  readonly #deps: TransferDeps
  #successor: Promise<string | undefined> | undefined

  constructor(partition: string, deps: TransferDeps) {
    this.#partition = partition
    this.#deps = deps
  }

  /** Resolves with the node to redirect callers to, or with undefined if the transfer failed. */
  get successor(): Promise<string | undefined> | undefined {
    return this.#successor
  }

  /** Ends the redirection. */
  forget(): void {
    this.#successor = undefined
  }

  /** Transfers leadership and returns whether `to` leads. `stepDown` stops the leader and returns its final state. */
  async give(
    leader: Leader,
    to: TransferTarget | undefined,
    stepDown: () => TransferState,
    retireMs?: number,
  ): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    this.#successor = promise
    let found: string | undefined
    try {
      await this.retire(leader, retireMs)
      const transfer = stepDown()
      const isLed = to !== undefined && this.#succeeded(to.node, transfer)
      if (isLed && to.isExpecting) resolve(to.node)
      if (await isLed) found = to?.node
    } finally {
      resolve(found)
      // Later callers must not be redirected to a target that failed.
      if (found === undefined) this.#successor = Promise.resolve(undefined)
    }
    return found !== undefined
  }

  /** Waits a limited time for the proposed writes. */
  async retire(leader: Leader, limitMs = RETIRE_MS): Promise<void> {
    const { clock, logger } = this.#deps
    await withTimeout(clock, limitMs, leader.retire()).catch(error =>
      logger.warn(
        { err: error, partition: this.#partition },
        'transferring leadership with unfinished writes; their clients get an error',
      ),
    )
  }

  async #succeeded(node: string, transfer: TransferState): Promise<boolean> {
    const { nodeClient, clock, logger } = this.#deps
    const partition = this.#partition
    try {
      await withTimeout(clock, SUCCEED_MS, nodeClient.succeed(node, partition, transfer))
      return true
    } catch (error) {
      logger.warn({ err: error, partition, node }, 'a leadership transfer failed; the replicas elect a leader instead')
      return false
    }
  }
}

/** An announced transfer is awaited for longer than the old leader may take. */
const INCOMING_TIMEOUT_MS = 5000
invariant(
  INCOMING_TIMEOUT_MS > networkTimeouts({ roundTripMs: MAX_ROUND_TRIP_MS }).replicaAnswerMs,
  'a transfer must be awaited for as long as the old leader retires',
)

/** Holds requests at the target of a transfer until it leads. */
export class IncomingTransfer {
  #pending: PromiseWithResolvers<void> | undefined
  #cancel = () => {}

  /** Resolves when the transfer has succeeded or failed. It is undefined if none is announced. */
  get finished(): Promise<void> | undefined {
    return this.#pending?.promise
  }

  begin(clock: Clock): void {
    this.end()
    this.#pending = Promise.withResolvers()
    this.#cancel = clock.after(INCOMING_TIMEOUT_MS, () => this.end())
  }

  end(): void {
    this.#cancel()
    this.#pending?.resolve()
    this.#pending = undefined
  }
}
