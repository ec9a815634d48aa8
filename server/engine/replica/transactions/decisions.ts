/**
 * Deletes old decisions and expired client tokens.
 *
 * INV-T3  A decision is deleted only when no participant holds its prepare and no commit for it can still arrive.
 */

import { type Clock, sleep } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { Periodic } from '../../../base/periodic.ts'
import type { DecisionRow } from '../../store/rows.ts'
import type { NumberedDecision, TransactionReader } from '../../store/transactions.ts'
import type { Batches } from '../batches.ts'
import type { Held, Peers } from './peers.ts'

const SWEEP_MS = 60_000
/** This exceeds the commit window, with a margin for clock skew. */
const KEEP_MS = 10 * 60_000
const PAGE = 500
const SETTLE_MS = 20
const FORGOTTEN_MS = 1000

export type DecisionDeps = {
  store: TransactionReader
  batches: Batches
  peers: Peers
  clock: Clock
  logger: Logger
}

export class Decisions {
  readonly #deps: DecisionDeps
  readonly #sweeps: Periodic
  /** Whether `schedule` was called since the last sweep began. */
  #isScheduled = false
  #stopped = false

  constructor(deps: DecisionDeps) {
    this.#deps = deps
    const onError = (err: Error) => deps.logger.debug({ err }, 'deleting old transaction decisions was interrupted')
    this.#sweeps = new Periodic(deps.clock, SWEEP_MS, () => this.#sweepUntilEmpty(), onError)
  }

  /** Starts sweeping until no decisions or tokens are left. */
  schedule(): void {
    this.#isScheduled = true
    if (!this.#stopped) this.#sweeps.start()
  }

  /** Resolves when all participants have resolved all decisions. The caller must prevent new decisions. */
  async settled(): Promise<void> {
    const { clock } = this.#deps
    for (let after = 0; !this.#stopped; ) {
      const page = await this.#page(after)
      if (page.length === 0) return
      if ((await this.#resolved(page)).length === page.length) after = page.at(-1)!.number
      else await sleep(clock, SETTLE_MS)
    }
  }

  /** Resolves when all tokens have expired or are no longer needed. The caller must prevent new tokens. */
  async forgotten(asks: () => boolean): Promise<void> {
    const { store, clock } = this.#deps
    while (!this.#stopped && asks() && (await store.hasTokens(clock.now()))) await sleep(clock, FORGOTTEN_MS)
  }

  stop(): void {
    this.#stopped = true
    this.#sweeps.stop()
  }

  async #sweepUntilEmpty(): Promise<void> {
    this.#isScheduled = false
    await this.#sweep()
    if (!this.#stopped && !this.#isScheduled && this.#deps.store.isEmpty()) this.#sweeps.stop()
  }

  async #sweep(): Promise<void> {
    const { store, clock } = this.#deps
    const now = clock.now()
    while (true) {
      const tokens = await store.expiredTokens(now, PAGE)
      if (this.#stopped || tokens.length === 0) break
      await this.#forget(now, [], tokens)
    }
    for (let after = 0; !this.#stopped; ) {
      const page = (await this.#page(after)).filter(({ time }) => time < now - KEEP_MS)
      if (page.length === 0) return
      const resolved = await this.#resolved(page)
      await this.#forget(
        now,
        resolved.map(({ transaction }) => transaction),
        [],
      )
      after = page.at(-1)!.number
    }
  }

  /** Returns no decisions once the leader has stopped. */
  async #page(after: number): Promise<NumberedDecision[]> {
    const page = await this.#deps.store.decisions(after, PAGE)
    return this.#stopped ? [] : page
  }

  async #forget(time: number, transactions: string[], tokens: string[]): Promise<void> {
    if (transactions.length + tokens.length === 0) return
    const { batches } = this.#deps
    await batches.after(batches.addAll([], [{ kind: 'forget', time, transactions, tokens }]), () => {})
  }

  /** Returns the decisions that all their participants have resolved. */
  async #resolved<D extends DecisionRow>(decisions: D[]): Promise<D[]> {
    const open = new Set<string>()
    const asked = new Map<string, Held[]>()
    for (const { transaction, participants } of decisions) {
      for (const { partition, ticket } of participants) {
        const held = { transaction, ticket }
        const list = asked.get(partition)
        if (list) list.push(held)
        else asked.set(partition, [held])
      }
    }
    for (const [partition, held] of asked) {
      // INV-T3: a participant that does not answer may still need its decisions, so they are kept.
      const holds = await this.#deps.peers.holds(partition, held).catch(() => held.map(() => true))
      for (const [i, { transaction }] of held.entries()) if (holds[i]) open.add(transaction)
    }
    return decisions.filter(({ transaction }) => !open.has(transaction))
  }
}
