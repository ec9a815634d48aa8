/**
 * Deletes old decisions and expired client tokens.
 *
 * INV-T3  A decision is deleted only when no participant holds its prepare and no commit for it can still arrive.
 */

import { type Clock, passedTime, sleep } from '../../../base/clock.ts'
import type { PageSize, StepResult } from '../../../base/scheduler/job.ts'
import { DECISION_MS } from '../../partition/transaction-times.ts'
import type { DecisionRow } from '../../store/rows.ts'
import type { NumberedDecision, TransactionReader } from '../../store/transactions.ts'
import type { Batches } from '../writes/batches.ts'
import type { Held, Peers } from './peers.ts'

const PAGE = 500
const SETTLE_MS = 20
const FORGOTTEN_MS = 1000

export type DecisionDeps = {
  store: TransactionReader
  batches: Batches
  peers: Peers
  clock: Clock
}

/** A sweep deletes what had expired at `time`: first the tokens, and then the decisions after the number `after`. */
type Sweep = { kind: 'tokens'; time: number } | { kind: 'decisions'; time: number; after: number }

export class Decisions {
  readonly #deps: DecisionDeps
  /** This is set between the pages of a sweep. */
  #sweep: Sweep | undefined
  #stopped = false

  constructor(deps: DecisionDeps) {
    this.#deps = deps
  }

  /** Whether there are any decisions or tokens. This needs no access to the store. */
  get exist(): boolean {
    return !this.#stopped && !this.#deps.store.isEmpty()
  }

  /** Deletes the next page of expired tokens or old decisions. Errors: NotLeading. */
  async sweep({ limit }: PageSize): Promise<StepResult> {
    const sweep = this.#sweep ?? { kind: 'tokens', time: passedTime(this.#deps.clock) }
    this.#sweep = undefined
    const next = await (sweep.kind === 'tokens' ? this.#sweepTokens(sweep, limit) : this.#sweepDecisions(sweep, limit))
    if (this.exist) this.#sweep = next
    return { more: this.#sweep !== undefined }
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
    while (!this.#stopped && asks() && (await store.hasTokens(passedTime(clock)))) await sleep(clock, FORGOTTEN_MS)
  }

  stop(): void {
    this.#stopped = true
  }

  async #sweepTokens({ time }: Sweep, limit: number): Promise<Sweep> {
    const tokens = await this.#deps.store.expiredTokens(time, limit)
    if (this.#stopped || tokens.length === 0) return { kind: 'decisions', time, after: 0 }
    await this.#forget(time, [], tokens)
    return { kind: 'tokens', time }
  }

  async #sweepDecisions(sweep: Sweep & { kind: 'decisions' }, limit: number): Promise<Sweep | undefined> {
    const page = (await this.#page(sweep.after, limit)).filter(({ time }) => time < sweep.time - DECISION_MS)
    if (page.length === 0) return undefined
    const resolved = (await this.#resolved(page)).map(({ transaction }) => transaction)
    await this.#forget(sweep.time, resolved, [])
    return { ...sweep, after: page.at(-1)!.number }
  }

  /** Returns no decisions once the leader has stopped. */
  async #page(after: number, limit = PAGE): Promise<NumberedDecision[]> {
    const page = await this.#deps.store.decisions(after, limit)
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
