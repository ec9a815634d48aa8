/** A leader's transaction interface for coordinators and other partitions. ../README.md describes the protocol. */

import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { EntryBody } from '../../partition/entry.ts'
import type {
  Action,
  CheckAnswer,
  CheckRequest,
  CommitAnswer,
  CommitRequest,
  PrepareRequest,
  ReadAnswer,
  Token,
  TokenState,
  Vote,
} from '../../partition/transaction.ts'
import type { Participant as ParticipantName, TransactionResult } from '../../store/rows.ts'
import type { Store } from '../../store/store.ts'
import type { LoadSampler } from '../load/load-sample.ts'
import type { Applier } from '../log/applier.ts'
import { checkServing, type LeaderLease } from '../reads/read-guard.ts'
import type { Batches } from '../writes/batches.ts'
import { Decider } from './decider.ts'
import { Decisions } from './decisions.ts'
import { Evaluator } from './evaluator.ts'
import type { Locks } from './locks.ts'
import { Participant } from './participant.ts'
import type { Held, Peers } from './peers.ts'
import { ReadValidation } from './read-validation.ts'

export type TransactionDeps = {
  partition: string
  epoch: number
  store: Store
  applier: Applier
  batches: Batches
  locks: Locks
  leaderLease: LeaderLease
  peers: Peers
  load: LoadSampler
  clock: Clock
  logger: Logger
  /** Resolves when writes may proceed. Returns undefined if they may now. */
  room(): Promise<void> | undefined
}

export class Transactions {
  readonly decisions: Decisions
  readonly #deps: TransactionDeps
  readonly #participant: Participant
  readonly #decider: Decider
  readonly #watches: ReadValidation

  constructor(deps: TransactionDeps) {
    const { store, batches, locks, clock, epoch } = deps
    const common = { ...deps, store: store.transactions, evaluator: new Evaluator(batches, locks) }
    this.#deps = deps
    this.#participant = new Participant(common)
    this.decisions = new Decisions(common)
    this.#decider = new Decider(common)
    this.#watches = new ReadValidation(store.reader, locks, clock, epoch)
  }

  /** Restores the previous leader's state. Call it when the whole log is applied. */
  load(): void {
    this.#participant.load()
  }

  applied(entry: EntryBody): void {
    if (entry.kind === 'write') this.#watches.applied(entry.effects)
  }

  /** This method, `check` and `commit` may throw NotLeading and ThrottlingException. */
  async prepare(request: PrepareRequest): Promise<Vote> {
    await this.#open(request)
    return this.#participant.prepare(request)
  }

  async check(request: CheckRequest): Promise<CheckAnswer> {
    await this.#open(request)
    return this.#decider.check(request)
  }

  async commit(request: CommitRequest): Promise<CommitAnswer> {
    await this.#open(request)
    return this.#decider.commit(request)
  }

  abandon(transaction: string): void {
    this.#decider.abandon(transaction)
  }

  async token(token: Token): Promise<TokenState | undefined> {
    const read = () => {
      this.#deps.leaderLease.check()
      return this.#decider.token(token)
    }
    return this.#deps.store.items.with([], read, { token: token.token })
  }

  async outcome(transaction: string, participant: ParticipantName): Promise<TransactionResult | 'running'> {
    const read = () => {
      this.#deps.leaderLease.check()
      return this.#decider.outcome(transaction, participant)
    }
    return this.#deps.store.items.with([], read, { transaction })
  }

  resolve(held: Held, ending: TransactionResult): Promise<void> {
    return this.#participant.resolve(held, ending)
  }

  /** See `Participant.doubt`. Resolves when the outcomes that were accepted before are applied. Errors: NotLeading. */
  async doubt(): Promise<void> {
    this.#participant.doubt()
    await this.#deps.batches.drained()
    this.#deps.leaderLease.check()
  }

  holds(prepares: Held[]): boolean[] {
    this.#deps.leaderLease.check()
    return this.#participant.holds(prepares)
  }

  /** See read-validation.ts. */
  read(keys: Buffer[], watch: boolean): ReadAnswer | Promise<ReadAnswer> {
    return this.#deps.store.items.with(keys, () => this.#read(keys, watch))
  }

  #read(keys: Buffer[], watch: boolean): ReadAnswer {
    this.#reading()
    for (const key of keys) this.#deps.load.count(key)
    return this.#watches.read(keys, watch)
  }

  changed(watch: string, keys: Buffer[]): number[] {
    this.#reading()
    return this.#watches.changed(watch, keys)
  }

  /** Resolves when the decisions of a deleted or retired partition are no longer needed. */
  async settled(): Promise<void> {
    const { batches, applier } = this.#deps
    await batches.drained()
    await this.decisions.settled()
    await this.decisions.forgotten(() => applier.schema?.retired === true)
  }

  stop(): void {
    this.#participant.stop()
    this.decisions.stop()
  }

  /** Errors: NotLeading (INV-R7, INV-G2). */
  #reading(): void {
    this.#deps.leaderLease.check()
    checkServing(this.#deps.applier.schema)
  }

  async #open({
    actions,
    transaction,
    token,
  }: {
    actions: Action[]
    transaction: string
    token?: Token
  }): Promise<void> {
    const { store, room, batches, load } = this.#deps
    const keys = actions.map(({ key }) => key)
    for (const key of keys) load.count(key)
    const wait = store.items.with(keys, room, { transaction, token: token?.token })
    if (wait) await wait
    const mayGrow = actions.some(({ kind }) => kind === 'put' || kind === 'update')
    const refusal = batches.throttle(mayGrow) ?? batches.refusal()
    if (refusal) throw refusal
  }
}
