/**
 * Coordinates transactions; engine/partition/transaction.ts describes the protocol. The coordinator keeps no state and may
 * stop at any point, because prepared participants then ask the deciding partition for the result.
 */

import { Retries, retry } from '../../base/async/retry.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import { dynamo, internalServerError } from '../../data/model/errors.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { WriteOutcome } from '../../engine/partition/command.ts'
import {
  type ActionsResult,
  type CheckAnswer,
  type CommitAnswer,
  type CommitRequest,
  MAX_JSON,
  type Participant,
  TOO_MUCH_JSON,
  type Token,
  type TokenState,
  type TransactionResult,
  type Vote,
} from '../../engine/partition/transaction.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import { replayUnits } from '../../engine/replica/transactions/decider.ts'
import type { Peers } from '../../engine/replica/transactions/peers.ts'
import type { Image } from '../../engine/store/rows.ts'
import type { TransactAction, Transactions, TransactToken } from '../state/database.ts'
import type { TransactionLeader } from '../state/leaders.ts'
import { type EarlierClaim, type IdempotencyTokens, tokenInAccount } from './idempotency-tokens.ts'
import { type LeaderClient, Moved } from './leader-client.ts'
import { inOrder, type Part, partsOf, refusalOf } from './transaction-parts.ts'
import { transactionalRead } from './transactional-read.ts'

/** A response waits up to this long for the participants to apply the decision and release their locks. */
const RESOLVE_MS = 2000
/** A request waits this long for the partition that decided an earlier attempt with the same token. */
const RECALL_MS = 5000
/** Prepared items stay locked at most this long while the transaction waits for the claim of its token. */
const CLAIM_MS = 200
const RETRY_MS = 50

const IN_PROGRESS = 'The transaction with the given request token is already in progress.'
const MISMATCH = 'Specified idempotent token was used with different request parameters within the idempotency window'

export type CoordinatorDeps = {
  routes: LeaderClient
  peers: Pick<Peers, 'outcome' | 'token'>
  tokens: Pick<IdempotencyTokens, 'claim' | 'renew'>
  clock: Clock
  random: Random
}

type WritePart = Part<TransactAction>
type Result = { outcomes: WriteOutcome[]; replayed: boolean }

/** A transaction over several partitions. The first part is the deciding partition. */
type Distributed = { transaction: string; began: number; parts: WritePart[]; token: Token | undefined }

/** The results of the first phase: the deciding partition's check and the participants' votes. */
type Prepared = { checked: CheckAnswer; votes: Vote[] }

/** The transaction was aborted, because one of its partitions is being sealed. */
class Sealing extends Error {
  readonly part: WritePart

  constructor(part: WritePart) {
    super(`other partitions are taking over from ${part.partition}`)
    this.part = part
  }
}

export class TransactionCoordinator implements Transactions {
  readonly #deps: CoordinatorDeps

  constructor(deps: CoordinatorDeps) {
    this.#deps = deps
  }

  read(gets: { table: TableRecord; key: Buffer }[]): Promise<(Image | undefined)[]> {
    return transactionalRead(this.#deps.routes, this.#deps.clock, gets)
  }

  /** Runs a transaction. If a partition was split or merged meanwhile, nothing was applied and it starts again. */
  async write(actions: TransactAction[], token?: TransactToken): Promise<Result> {
    try {
      return await this.#write(actions, token && ofCaller(token, actions[0]!.table), token?.meaning)
    } catch (error) {
      const { routes } = this.#deps
      if (error instanceof Sealing) await routes.untilReplaced(error.part.partition, error.part.table)
      else if (!(error instanceof Moved)) throw error
      return this.write(
        actions.map(action => ({ ...action, table: routes.latest(action.table) })),
        token,
      )
    }
  }

  async #write(actions: TransactAction[], given?: Token, meaning?: string): Promise<Result> {
    const parts = partsOf(actions, ({ command }) => command.key)
    const claiming = given && this.#deps.tokens.claim(given, parts[0]!.partition, meaning)
    if (claiming && parts.length > 1 && !actions.some(({ refusal }) => refusal)) {
      const distributed = this.#begin(parts, given)
      const prepared = await this.#prepareBeside(claiming, distributed)
      if (prepared) return this.#conclude(distributed, prepared)
    }
    const earlier = await claiming
    // A retry that is written differently continues under the hash of the first request.
    const token = earlier?.kind === 'same' && earlier.request ? { ...given!, request: earlier.request } : given
    const known = earlier && (await this.#stateOf(token!, earlier, parts[0]!, meaning))
    if (known) return answerKnown(known)
    for (const { refusal } of actions) if (refusal) throw refusal
    if (parts.length === 1) return this.#writeOnePartition(parts[0]!, token)
    const distributed = this.#begin(parts, token)
    return this.#conclude(distributed, await this.#prepare(distributed))
  }

  /**
   * Runs the prepare phase while the client token is still being claimed. Nearly every token is new, and that phase
   * changes no item, so it need not wait. Unless the claim succeeds in time, the attempt is aborted and the result is
   * undefined.
   */
  async #prepareBeside(claiming: Promise<unknown>, distributed: Distributed): Promise<Prepared | undefined> {
    // An error of the claim is ignored here, because the caller awaits the claim too and gets the error then.
    const isNew = claiming.then(
      earlier => !earlier,
      () => false,
    )
    const prepared = await this.#prepare(distributed).catch(async error => {
      // If the token is already known, the answer does not depend on this attempt, so its error does not matter.
      if (await isNew) throw error
      return undefined
    })
    if (!prepared || (await withTimeout(this.#deps.clock, CLAIM_MS, isNew).catch(() => false))) return prepared
    await this.#abort(distributed, prepared.votes)
    return undefined
  }

  /** Returns the state of a token that was claimed before, or undefined if the transaction should run. */
  async #stateOf(
    token: Token,
    earlier: EarlierClaim,
    part: WritePart,
    meaning?: string,
  ): Promise<TokenState | undefined> {
    const { tokens } = this.#deps
    if (earlier.kind === 'other') return { kind: 'mismatch' }
    const isHome = earlier.home === part.partition
    const known = await (isHome ? this.#call(part, leader => leader.token(token)) : this.#recall(earlier.home, token))
    if (known) return known
    return (await tokens.renew(token, part.partition, meaning)) ? undefined : { kind: 'mismatch' }
  }

  /** Asks a retired deciding partition for a token's state. It rejects if the partition stays unreachable. */
  #recall(home: string, token: Token): Promise<TokenState | undefined> {
    const { clock, peers } = this.#deps
    return retry(clock, { pauseMs: RETRY_MS, limitMs: RECALL_MS }, () => peers.token(home, token))
  }

  /** Commits a transaction within one partition as one log entry, like a single write. */
  async #writeOnePartition(part: WritePart, token: Token | undefined): Promise<Result> {
    const transaction = this.#deps.random.uuid()
    const answer = await this.#call(part, leader =>
      leader.commit({
        transaction,
        began: this.#deps.clock.now(),
        actions: part.elements.map(({ command }) => command),
        participants: [],
        token: token && { ...token, units: part.places.map(() => 0), places: part.places },
      }),
    )
    if (answer.kind === 'refused') throw refusalOf(answer.verdicts)
    if (answer.kind === 'aborted') throw internalServerError()
    if (answer.kind !== 'committed') return answerKnown(answer)
    return { outcomes: answer.outcomes!, replayed: false }
  }

  #begin(parts: WritePart[], token: Token | undefined): Distributed {
    return { transaction: this.#deps.random.uuid(), began: this.#deps.clock.now(), parts, token }
  }

  async #conclude(distributed: Distributed, { checked, votes }: Prepared): Promise<Result> {
    const { parts } = distributed
    if (checked.kind !== 'checked') return this.#abort(distributed, votes).then(() => answerKnown(checked))
    const verdicts = [checked.verdicts, ...votes.map(vote => vote.verdicts)]
    const refusal = refusalOf(inOrder(parts, verdicts))
    if (refusal) {
      await this.#abort(distributed, votes)
      throw refusal
    }
    return this.#commit(distributed, votes, verdicts)
  }

  /** Runs the first phase on all partitions in parallel. If one call fails, the transaction is aborted. */
  async #prepare(distributed: Distributed): Promise<Prepared> {
    const { transaction, parts, token } = distributed
    const [home, ...others] = parts as [WritePart, ...WritePart[]]
    const actionsOf = ({ elements }: WritePart) => elements.map(({ command }) => command)
    const limited = jsonLimiter()
    const [checked, ...votes] = await Promise.allSettled([
      this.#callWithLocks(home, leader => leader.check({ transaction, actions: actionsOf(home), token })).then(
        answer => (answer.kind === 'checked' ? limited(answer) : answer),
      ),
      ...others.map(part =>
        this.#callWithLocks(part, leader =>
          leader.prepare({ transaction, home: home.partition, actions: actionsOf(part) }),
        ).then(limited),
      ),
    ])
    const failed = [checked, ...votes].find(answer => answer.status === 'rejected')
    const given = votes.map(vote => (vote.status === 'fulfilled' ? (vote.value as Vote) : undefined))
    if (failed) {
      await this.#abort(distributed, given)
      throw failed.reason
    }
    return { checked: (checked as PromiseFulfilledResult<CheckAnswer>).value, votes: given as Vote[] }
  }

  async #commit(distributed: Distributed, votes: Vote[], verdicts: ActionsResult[][]): Promise<Result> {
    const { transaction, began, parts, token } = distributed
    const home = parts[0]!
    const participants = votes.map((vote, i) => ({ partition: parts[i + 1]!.partition, ticket: vote.ticket! }))
    const units = inOrder(
      parts,
      verdicts.map(list => list.map(replayUnits)),
    )
    const answer = await this.#decide(home, {
      transaction,
      began,
      votedAt: Math.max(...votes.map(({ time = 0 }) => time)),
      actions: home.elements.map(({ command }) => command),
      participants,
      token: token && { ...token, units, places: home.places },
    })
    await this.#resolve(distributed, votes, answer.kind === 'committed' ? { committed: answer.time! } : 'aborted')
    if (answer.kind === 'refused') throw refusalOf(inOrder(parts, [answer.verdicts, ...verdicts.slice(1)]))
    if (answer.kind === 'aborted') throw this.#lost(home) ?? internalServerError()
    if (answer.kind !== 'committed') return answerKnown(answer)
    const outcomes = verdicts.map(list => list.map(verdict => (verdict as { outcome: WriteOutcome }).outcome))
    if (answer.outcomes) outcomes[0] = answer.outcomes
    return { outcomes: inOrder(parts, outcomes), replayed: false }
  }

  /** Returns an error if the deciding partition was deleted, or is being replaced. */
  #lost(part: WritePart): Error | undefined {
    const { routes } = this.#deps
    return routes.gone(part.table) ?? routes.moved(part.partition, part.table) ?? this.#sealing(part)
  }

  #sealing(part: WritePart): Sealing | undefined {
    return this.#deps.routes.isSealing(part.partition, part.table) ? new Sealing(part) : undefined
  }

  /** Requests the commit. If it rejects, the result is unknown, and the participants will ask for it themselves. */
  async #decide(home: WritePart, request: CommitRequest): Promise<CommitAnswer> {
    let mayHaveCommitted = false
    try {
      return await this.#callWithLocks(home, leader =>
        leader.commit(request).catch(error => {
          mayHaveCommitted = !(error instanceof NotLeading)
          throw error
        }),
      )
    } catch {
      // Whatever has failed, only the deciding partition knows the outcome.
      const result = await this.#queryResult(home, request.transaction, request.participants[0]!)
      // A deleted table takes its decisions with it, but their effects remain in other tables and regions.
      if (result === 'aborted' && mayHaveCommitted && this.#deps.routes.gone(home.table)) throw internalServerError()
      if (result === 'aborted') return { kind: 'aborted' }
      return { kind: 'committed', outcomes: undefined, time: result.committed }
    }
  }

  /** Asks for the result of a commit whose response was lost. It rejects if the partition stays unreachable. */
  async #queryResult(
    { partition }: WritePart,
    transaction: string,
    participant: Participant,
  ): Promise<TransactionResult> {
    const { clock, routes, peers } = this.#deps
    for (const retries = new Retries(clock, { pauseMs: RETRY_MS, limitMs: RESOLVE_MS }); ; await retries.pause()) {
      try {
        await routes.find(partition)?.transactions.abandon(transaction)
        const result = await peers.outcome(partition, transaction, participant)
        if (result !== 'running') return result
      } catch (error) {
        if (!retries.allowAnother()) throw error
      }
    }
  }

  /**
   * Aborts a transaction whose commit was never sent. The deciding partition is notified too, so that it can
   * immediately answer a participant that missed the abort.
   */
  async #abort(distributed: Distributed, votes: (Vote | undefined)[]): Promise<void> {
    const [home] = distributed.parts as [WritePart]
    const abandoned = this.#notify(home, leader => leader.abandon(distributed.transaction))
    await Promise.all([
      // Without this notice, the deciding partition aborts when a participant asks it.
      withTimeout(this.#deps.clock, RESOLVE_MS, abandoned).catch(() => {}),
      this.#resolve(distributed, votes, 'aborted'),
    ])
  }

  /** Sends the decision to all prepared participants. It stops waiting after RESOLVE_MS; the decision stands. */
  async #resolve(
    { transaction, parts }: Distributed,
    votes: (Vote | undefined)[],
    result: TransactionResult,
  ): Promise<void> {
    const held = votes.flatMap((vote, i) => (vote?.ticket ? { part: parts[i + 1]!, ticket: vote.ticket } : []))
    if (held.length === 0) return
    const notified = held.map(({ part, ticket }) =>
      this.#notify(part, leader => leader.resolve({ transaction, ticket }, result)),
    )
    // The result is decided, so the client need not wait for a slow participant.
    await withTimeout(this.#deps.clock, RESOLVE_MS, Promise.all(notified)).catch(() => {})
  }

  /** Retries a notification for up to RESOLVE_MS. */
  async #notify(part: WritePart, notify: (leader: TransactionLeader) => void | Promise<void>): Promise<void> {
    const { clock, routes } = this.#deps
    const policy = { pauseMs: RETRY_MS, limitMs: RESOLVE_MS, retryIf: () => !routes.gone(part.table) }
    // A participant that is not told asks the deciding partition for the result.
    await retry(clock, policy, () => this.#call(part, notify)).catch(() => {})
  }

  /**
   * Works like `#call`, but does not wait for the successors of a sealed partition. The child of a merge takes over only
   * when the other parent is sealed too, and that one may be waiting for this transaction's locks. Errors: also Sealing.
   */
  #callWithLocks<T>(part: WritePart, ask: (leader: TransactionLeader) => Promise<T>): Promise<T> {
    return this.#call(part, leader =>
      ask(leader).catch(error => {
        throw (error instanceof NotLeading && this.#sealing(part)) || error
      }),
    )
  }

  #call<T>({ partition, table }: WritePart, ask: (leader: TransactionLeader) => T | Promise<T>): Promise<T> {
    return this.#deps.routes.call(partition, table, ({ transactions }) => ask(transactions))
  }
}

/**
 * Returns a function that adds up the JSON in the partitions' answers, and refuses the actions beyond MAX_JSON. It is
 * applied to each answer on arrival, so that the items which failed conditions return do not pile up.
 */
function jsonLimiter(): <T extends { verdicts: ActionsResult[] }>(answer: T) => T {
  let total = 0
  const limited = (verdict: ActionsResult): ActionsResult => {
    total += verdict.characters ?? 0
    return total > MAX_JSON ? { refusal: TOO_MUCH_JSON } : verdict
  }
  return answer => ({ ...answer, verdicts: answer.verdicts.map(limited) })
}

/**
 * Answers a request whose token is known. Errors: TransactionInProgressException, IdempotentParameterMismatchException.
 */
function answerKnown(known: TokenState): Result {
  if (known.kind === 'running') throw dynamo('TransactionInProgressException', IN_PROGRESS)
  if (known.kind === 'mismatch') throw dynamo('IdempotentParameterMismatchException', MISMATCH)
  return { outcomes: known.units.map(table => ({ units: { table, indexes: {} } })), replayed: true }
}

/** A token belongs to the account that sends it, also if the tables are another account's. */
function ofCaller({ guest, meaning: _, ...token }: TransactToken, { account }: TableRecord): Token {
  return tokenInAccount(token, guest ?? account)
}
