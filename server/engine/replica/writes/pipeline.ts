/**
 * Appends proposed entries to the log and applies them in order. Several appends may be in flight.
 *
 * INV-R2  An entry is applied or acknowledged only when it and all earlier entries are durable.
 */

import { abortedWhen } from '../../../base/async/signal.ts'
import { invariant } from '../../../base/invariant.ts'
import type { AppendMeter } from '../../../ports/log/append-meter.ts'
import { chainHash } from '../../../ports/log/chain.ts'
import { type PartitionLog, type Position, PositionConflict } from '../../../ports/log/log.ts'
import { type Entry, type EntryBody, encodeEntry } from '../../partition/entry.ts'
import { isDamage, isDiskFailure, isStalled } from '../../store/failure.ts'
import { Interrupted, LoggedNotApplied, NotLeading } from '../errors.ts'
import type { Applier, WaitOptions } from '../log/applier.ts'
import type { BatchTrace } from './trace.ts'

type Proposal = {
  position: Position
  bytes: Uint8Array
  entry: Entry
  durable: boolean
  /** Resolves when the append has succeeded or failed. */
  appended?: Promise<void>
  trace: BatchTrace | undefined
  resolve: (position: Position) => void
  reject: (error: Error) => void
}

export type PipelineHooks = {
  meter?: AppendMeter
  /** Called for every entry once it is applied, in log order. */
  applied(position: Position, entry: Entry): void
  /** Called once, when an append or an apply failed: the leader must step down. */
  onFailure(error: Error): void
}

export class AppendPipeline {
  readonly #log: PartitionLog
  readonly #applier: Applier
  readonly #epoch: number
  readonly #hooks: PipelineHooks
  #tail: Position
  #chain: string
  #inFlight: Proposal[] = []
  #scheduled = false
  #broken: Error | undefined
  #retired = false
  #last: Promise<unknown> = Promise.resolve()

  constructor(log: PartitionLog, applier: Applier, epoch: number, hooks: PipelineHooks) {
    invariant(epoch > applier.state.epoch, 'a pipeline begins with an epoch that has been used')
    this.#log = log
    this.#applier = applier
    this.#epoch = epoch
    this.#hooks = hooks
    this.#tail = applier.state.position
    this.#chain = applier.state.chain
  }

  /** The number of appends that the log can usefully have in flight. */
  get depth(): number {
    return this.#log.depth
  }

  /** The number of proposed entries that are not yet applied. */
  get inFlight(): number {
    return this.#inFlight.length
  }

  /** Resolves with the entry's position once it is applied; proposals are applied in the order of the calls. */
  propose(body: EntryBody, trace?: BatchTrace): Promise<Position> {
    if (!this.#broken) this.#checkTail()
    if (this.#broken) return Promise.reject(new NotLeading(this.#broken.message))
    if (this.#retired) return Promise.reject(new NotLeading('the partition is being handed over'))
    const entry: Entry = { ...body, epoch: this.#epoch, previous: this.#chain }
    const bytes = encodeEntry(entry, this.#applier.cipher)
    const expected = this.#tail
    this.#tail += 1
    this.#chain = chainHash(bytes)
    const applied = new Promise<Position>((resolve, reject) => {
      const proposal: Proposal = { position: this.#tail, bytes, entry, durable: false, trace, resolve, reject }
      this.#inFlight.push(proposal)
      trace?.proposed(proposal.position)
      const { meter } = this.#hooks
      const begunAt = meter?.begin() ?? 0
      proposal.appended = this.#log.append(bytes, expected, entry.previous).then(
        () => {
          proposal.durable = true
          meter?.end(begunAt, bytes.length)
          trace?.durable()
          this.#schedule()
        },
        error => this.break(error),
      )
      this.#applier.expect(proposal)
    })
    this.#last = applied
    return applied
  }

  /**
   * While a pipeline works, only it applies entries. Otherwise the writes were evaluated on other rows than those that
   * precede them in the log, so the pipeline breaks before it appends them.
   */
  #checkTail(): void {
    const { position, epoch } = this.#applier.state
    const unapplied = this.#tail - position
    try {
      invariant(epoch <= this.#epoch, 'a leader proposes an entry after one of a later epoch was applied')
      // The hook `applied` may propose, and the entries of its batch are then both applied and in flight.
      invariant(unapplied >= 0, 'the store is ahead of the entries that its leader has proposed')
      invariant(unapplied <= this.#inFlight.length, 'a proposed entry is neither applied nor in flight')
    } catch (error) {
      this.break(error as Error)
    }
  }

  /** Refuses proposals from now on; resolves when those under way are applied. Errors: NotLeading. */
  async retire(): Promise<void> {
    this.#retired = true
    await this.#last
  }

  /** Refuses further proposals. Those in flight fail with Interrupted, because they may still reach the log. */
  stop(reason: string): void {
    this.#broken ??= new NotLeading(reason)
    for (const proposal of this.#inFlight.splice(0)) reject(proposal, new Interrupted(this.#broken.message))
  }

  /** All entries that became durable together are applied together. */
  #schedule(): void {
    if (this.#scheduled) return
    this.#scheduled = true
    queueMicrotask(() => {
      const pending = this.#inFlight.findIndex(proposal => !proposal.durable)
      const ready = this.#inFlight.slice(0, pending < 0 ? undefined : pending)
      void this.#applier.whenReady(ready, () => this.#apply(ready), this.#waitOptions)
    })
  }

  readonly #waitOptions: WaitOptions = {
    signal: abortedWhen(() => this.#broken !== undefined),
    onError: error => this.break(error),
  }

  /** An error breaks the pipeline, through `#waitOptions`. */
  #apply(ready: Proposal[]): void {
    this.#scheduled = false
    if (ready.length > 0) {
      invariant(ready[0] === this.#inFlight[0], 'INV-R2: an entry is applied before an earlier one')
      this.#applier.apply(ready)
    }
    for (const { position, entry, trace, resolve } of ready) {
      invariant(position <= this.#applier.state.position, 'INV-R2: an entry is acknowledged before it is applied')
      this.#hooks.applied(position, entry)
      this.#inFlight.shift()
      trace?.settled()
      resolve(position)
    }
    if (this.#inFlight[0]?.durable) this.#schedule()
  }

  /** Stops the pipeline and makes the leader step down. */
  break(error: Error): void {
    if (this.#broken) return
    if (isDiskFailure(error) || isDamage(error) || isStalled(error)) {
      // If the log is lost before the store has caught up, recovery must not count this replica as complete.
      this.#applier.owe(this.#tail)
      void settleByLog(this.#inFlight.splice(0), error)
    }
    this.stop(error instanceof PositionConflict ? 'another leader has appended to the log' : error.message)
    this.#hooks.onFailure(error)
  }
}

/** When only the store has failed, the log still decides the outcome of each proposal. */
async function settleByLog(proposals: Proposal[], { message }: Error): Promise<void> {
  let isLogged = true
  for (const proposal of proposals) {
    if (isLogged) await proposal.appended
    isLogged &&= proposal.durable
    reject(proposal, isLogged ? new LoggedNotApplied(message) : new Interrupted(message))
  }
}

function reject({ trace, reject }: Proposal, error: Error): void {
  trace?.settled(error)
  reject(error)
}
