/** One of several concurrent bank clients. After a crash, it retries its unanswered requests. */
import { randomUUID } from 'node:crypto'
import type { Random } from '../../../scripts/harness/random.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { type Api, ApiError, CutOff } from '../crash/api.ts'
import {
  ACCOUNT_COUNT,
  ACCOUNTS,
  accountKey,
  doctorKey,
  LEDGER,
  N,
  PAIR_COUNT,
  PAIRS,
  S,
  sumOf,
  TOTAL,
  type Touches,
} from './bank.ts'

/** These errors are expected from conflicts or insufficient funds. */
const REFUSALS = ['TransactionCanceledException', 'TransactionConflictException', 'TransactionInProgressException']

/** A token lasts ten minutes. After that, a repeated transfer is a new one. This leaves a minute for the repetition. */
const REPEATABLE_MS = 9 * 60_000

type Transfer = { request: object; sentAt: number }

export type Counts = { done: number; refused: number; audits: number; replays: number }

export class Teller {
  readonly #choices: Random
  readonly counts: Counts = { done: 0, refused: 0, audits: 0, replays: 0 }
  /** Counts acknowledged and interrupted single writes. */
  readonly touches: Touches = { sure: 0, unsure: 0 }
  /** Transfers without a response. */
  #unsure: Transfer[] = []
  /** A sample of acknowledged transfers to retry. */
  #sure: Transfer[] = []

  constructor(choices: Random) {
    this.#choices = choices
  }

  /** Runs until the connection fails or `stopped` is true. It throws on an unexpected response. */
  async run(api: Api, stopped: () => boolean): Promise<void> {
    try {
      while (!stopped()) await this.#turn(api)
    } catch (error) {
      if (!(error instanceof CutOff)) throw error
    }
  }

  /** Retries the interrupted transfers, and some acknowledged ones, which must have no effect. */
  async repeat(api: Api): Promise<void> {
    const isRecent = ({ sentAt }: Transfer) => Date.now() - sentAt < REPEATABLE_MS
    for (const { request } of this.#unsure.splice(0).filter(isRecent)) await this.#repeatOne(api, request)
    for (const { request } of this.#sure.splice(0).filter(isRecent)) {
      if (!(await this.#repeatOne(api, request)))
        throw new Error('a transfer that was answered is refused when repeated')
    }
  }

  /** Returns true if this or an earlier attempt was applied. */
  async #repeatOne(api: Api, request: object): Promise<boolean> {
    for (let attempt = 0; attempt < 2; attempt++) {
      const isDone = await this.#attempt(api, 'TransactWriteItems', request)
      if (!isDone) return false
      this.counts.replays += 1
    }
    return true
  }

  #turn(api: Api): Promise<unknown> {
    return this.#choices.weighted<() => Promise<unknown>>([
      [5, () => this.#transfer(api)],
      [2, () => this.#audit(api)],
      [4, () => this.#leaveDuty(api)],
      [2, () => this.#touch(api)],
      [1, () => this.#readOne(api)],
    ])()
  }

  /** Several accounts give to one; the ledger counts how often this transfer was applied. */
  async #transfer(api: Api): Promise<void> {
    const first = this.#choices.below(ACCOUNT_COUNT)
    const givers = this.#choices.between(1, 3)
    const amount = this.#choices.between(1, 400)
    const update = (i: number, by: number, more: object = {}) => ({
      Update: {
        TableName: ACCOUNTS,
        Key: accountKey((first + i) % ACCOUNT_COUNT),
        UpdateExpression: 'SET branch = :branch ADD balance :by',
        ExpressionAttributeValues: { ':by': N(by), ':branch': S(`b${this.#choices.below(5)}`) },
        ...more,
      },
    })
    const give = (i: number) => {
      const action = update(i, -amount)
      const values = { ...action.Update.ExpressionAttributeValues, ':amount': N(amount) }
      return {
        Update: { ...action.Update, ConditionExpression: 'balance >= :amount', ExpressionAttributeValues: values },
      }
    }
    const token = randomUUID()
    const entry = {
      Update: {
        TableName: LEDGER,
        Key: { id: S(token) },
        UpdateExpression: 'ADD times :one',
        ExpressionAttributeValues: { ':one': N(1) },
      },
    }
    const actions = [update(0, givers * amount), ...Array.from({ length: givers }, (_, i) => give(i + 1))]
    const TransactItems = this.#choices.chance(0.5) ? [...actions, entry] : [entry, ...actions]
    const request = { ClientRequestToken: token, TransactItems }
    const transfer = { request, sentAt: Date.now() }
    try {
      if ((await this.#attempt(api, 'TransactWriteItems', request)) && this.#sure.length < 5) this.#sure.push(transfer)
    } catch (error) {
      if (error instanceof CutOff) this.#unsure.push(transfer)
      throw error
    }
  }

  async #audit(api: Api): Promise<void> {
    const keys = Array.from({ length: ACCOUNT_COUNT }, (_, i) => accountKey(i))
    const TransactItems = keys.map(Key => ({ Get: { TableName: ACCOUNTS, Key } }))
    const answer = await this.#attempt(api, 'TransactGetItems', { TransactItems })
    if (!answer) return
    const accounts = (answer.Responses as { Item: Item }[]).map(({ Item }) => Item)
    if (sumOf(accounts) !== TOTAL) throw new Error(`an audit found ${sumOf(accounts)} instead of ${TOTAL}`)
    this.counts.audits += 1
  }

  /** Each doctor of a pair may leave only while the other stays. Write skew would let both leave. */
  async #leaveDuty(api: Api): Promise<void> {
    const pair = this.#choices.below(PAIR_COUNT)
    for (const side of [0, 1]) await this.#attempt(api, 'UpdateItem', duty(doctorKey(pair, side), 'on'))
    await together([0, 1].map(side => this.#leave(api, doctorKey(pair, side), doctorKey(pair, 1 - side))))
    const TransactItems = [0, 1].map(side => ({ Get: { TableName: PAIRS, Key: doctorKey(pair, side) } }))
    const answer = await this.#attempt(api, 'TransactGetItems', { TransactItems })
    const doctors = (answer?.Responses as { Item: Item }[] | undefined) ?? []
    if (answer && doctors.every(({ Item }) => Item.duty!.S === 'off')) throw new Error('both of a pair have left')
  }

  #leave(api: Api, one: Item, other: Item): Promise<unknown> {
    const check = {
      TableName: PAIRS,
      Key: other,
      ConditionExpression: '#d = :on',
      ExpressionAttributeNames: { '#d': 'duty' },
      ExpressionAttributeValues: { ':on': S('on') },
    }
    const TransactItems = [{ ConditionCheck: check }, { Update: duty(one, 'off') }]
    if (this.#choices.chance(0.5)) TransactItems.reverse()
    return this.#attempt(api, 'TransactWriteItems', { TransactItems })
  }

  /** A single write beside the transactions, which none of them may undo. */
  async #touch(api: Api): Promise<void> {
    const update = {
      TableName: ACCOUNTS,
      Key: accountKey(this.#choices.below(ACCOUNT_COUNT)),
      UpdateExpression: 'ADD touches :one',
      ExpressionAttributeValues: { ':one': N(1) },
    }
    try {
      if (await this.#attempt(api, 'UpdateItem', update)) this.touches.sure += 1
    } catch (error) {
      if (error instanceof CutOff) this.touches.unsure += 1
      throw error
    }
  }

  #readOne(api: Api): Promise<unknown> {
    const Key = accountKey(this.#choices.below(ACCOUNT_COUNT))
    return this.#attempt(api, 'GetItem', { TableName: ACCOUNTS, Key, ConsistentRead: true })
  }

  /** Returns the response, or undefined for an expected error. */
  async #attempt(api: Api, operation: string, input: object): Promise<Record<string, unknown> | undefined> {
    try {
      const answer = await api(operation, input)
      this.counts.done += 1
      return answer
    } catch (error) {
      if (!(error instanceof ApiError) || !REFUSALS.includes(error.type)) throw error
      this.counts.refused += 1
      return undefined
    }
  }
}

function duty(key: Item, value: 'on' | 'off'): object {
  return {
    TableName: PAIRS,
    Key: key,
    UpdateExpression: 'SET #d = :v',
    ExpressionAttributeNames: { '#d': 'duty' },
    ExpressionAttributeValues: { ':v': S(value) },
  }
}

/** Works like `Promise.all`, but waits for all promises before it rejects. */
async function together(work: Promise<unknown>[]): Promise<void> {
  const failed = (await Promise.allSettled(work)).find(({ status }) => status === 'rejected')
  if (failed) throw (failed as PromiseRejectedResult).reason
}
