/**
 * Messages are lost, repeated and delayed, and leaders crash. Every transaction must still be atomic, run at most once,
 * and have no effect if it was refused. The clock is manual, so a seed always gives the same run.
 */

import test, { type ExecutionContext } from 'ava'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { sleep } from '../../../server/base/clock.ts'
import { LeaderClient, sliceOf } from '../../../server/cluster/router/leader-client.ts'
import { TransactionCoordinator } from '../../../server/cluster/router/transaction-coordinator.ts'
import type { TransactAction } from '../../../server/cluster/state/database.ts'
import { type Leaders, peers, type TransactionLeader } from '../../../server/cluster/state/leaders.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { WriteCommand } from '../../../server/engine/partition/command.ts'
import { Interrupted, LeaderError, NotLeading } from '../../../server/engine/replica/errors.ts'
import type { Held } from '../../../server/engine/replica/transactions/peers.ts'
import type { Transactions } from '../../../server/engine/replica/transactions/transactions.ts'
import { LogUnavailable } from '../../../server/ports/log/log.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { table } from '../cluster/fixtures.ts'
import { key, N, put, update } from '../partition/fixtures.ts'
import { watch } from '../replica/fakes.ts'
import { PartitionGroup } from './partition-group.ts'

const ACCOUNTS = 9
const OPENING = 100
const WORKERS = 6
const LATE_MS = 3000
const LIFE_MS = 30_000

const SLICES = ['one', 'two', 'three'].map((id, i) => ({
  id,
  from: Math.floor((2 ** 32 * i) / 3),
  to: Math.floor((2 ** 32 * (i + 1)) / 3),
}))
const TABLE = table({ partitions: SLICES })

/** A transfer's answer and the name of its ledger entry. */
type Transfer = { ledger: string; answer: 'done' | 'refused' | 'unknown' }

class World {
  readonly clock = new ManualClock()
  readonly town: PartitionGroup
  readonly choices: Random
  readonly transfers: Transfer[] = []
  readonly tokens = new Map<string, { request: string; home: string }>()
  /** The probability of each message fault. */
  faults = 0.04
  #next = 0
  #ids = 0
  readonly #peers = peers(
    id => this.find(id),
    async () => true,
  )

  constructor(t: ExecutionContext, seed: number) {
    this.choices = randomOf(seed, 0)
    this.town = new PartitionGroup(t, this.clock, () => this.#peers)
  }

  find = (id: string) => {
    const leader = this.town.find(id)
    return leader && { transactions: this.#faulty(leader.transactions) }
  }

  coordinator(): TransactionCoordinator {
    const routes = new LeaderClient({ find: () => TABLE }, { find: this.find as Leaders['find'] }, this.clock)
    const tokens = {
      claim: async ({ token, request }: { token: string; request: string }, home: string) => {
        const earlier = this.tokens.get(token)
        if (!earlier) this.tokens.set(token, { request, home })
        return earlier && { kind: 'same' as const, home: earlier.home }
      },
      renew: async () => true,
      ofGuest: () => Promise.reject(new Error('These transactions stay within one account.')),
    }
    const random = { uuid: () => `00000000-0000-4000-8000-${String(++this.#ids).padStart(12, '0')}` }
    return new TransactionCoordinator({ routes, peers: this.#peers, tokens, clock: this.clock, random })
  }

  async transfer(coordinator: TransactionCoordinator): Promise<void> {
    const { choices } = this
    const [from, to] = [choices.below(ACCOUNTS), choices.below(ACCOUNTS)]
    if (from === to) return
    const ledger = `ledger ${++this.#next}`
    const amount = choices.between(1, 30)
    const actions = choices.chance(0.5)
      ? [once(ledger), give(from, amount), add(to, amount)]
      : [add(to, amount), once(ledger), give(from, amount)]
    const token = choices.chance(0.5) ? { token: ledger, request: ledger } : undefined
    const transfer: Transfer = { ledger, answer: 'unknown' }
    this.transfers.push(transfer)
    transfer.answer = await answerOf(coordinator.write(actions, token))
    while (token && transfer.answer === 'unknown' && choices.chance(0.7)) {
      // A refused retry says nothing about the earlier attempt.
      if ((await answerOf(coordinator.write(actions, token))) === 'done') transfer.answer = 'done'
    }
  }

  /** Only some of the appends in flight are lost with the leader. */
  async crash(id: string): Promise<void> {
    const { log } = this.town.partitions.get(id)!
    log.close()
    await sleep(this.clock, this.choices.below(100))
    await log.pass(this.choices.below(4))
    await this.town.kill(id)
    await log.lose(new LogUnavailable('killed'))
    await sleep(this.clock, this.choices.below(3000))
    await this.town.restart(id, this.choices.chance(0.3))
  }

  item(command: WriteCommand): Item | undefined {
    return this.town.item(sliceOf(SLICES, command.key).id, command)
  }

  #faulty(leader: Transactions) {
    const through =
      <A extends unknown[], R>(method: (...a: A) => R | Promise<R>) =>
      (...a: A) =>
        this.#send(async () => method(...a))
    return {
      prepare: request => this.#send(() => leader.prepare(request), true, Interrupted),
      check: through(request => leader.check(request)),
      // A single-partition commit is a plain write, which the transport never repeats.
      commit: request => this.#send(() => leader.commit(request), request.participants.length > 0, Interrupted),
      resolve: through((held, outcome) => leader.resolve(held, outcome)),
      abandon: through(transaction => leader.abandon(transaction)),
      token: through(token => leader.token(token)),
      outcome: through((transaction, participant) => leader.outcome(transaction, participant)),
      read: through((keys, watch) => leader.read(keys, watch)),
      changed: through((watch, keys) => leader.changed(watch, keys)),
      holds: through((prepares: Held[]) => leader.holds(prepares)),
    } satisfies TransactionLeader & { holds: unknown }
  }

  /** `lost` is the error for a lost answer, which may or may not allow a retry. */
  async #send<R>(call: () => Promise<R>, isRepeated = true, lost = NotLeading): Promise<R> {
    const { choices, faults } = this
    if (choices.chance(faults)) await sleep(this.clock, choices.below(LATE_MS))
    if (choices.chance(faults)) throw new NotLeading('the request was lost')
    if (isRepeated && choices.chance(faults))
      void sleep(this.clock, choices.below(LATE_MS)).then(() => call().catch(() => {}))
    const answer = await call()
    if (choices.chance(faults)) throw new lost('the answer was lost')
    return answer
  }
}

function add(i: number, by: number): TransactAction {
  const values = { ExpressionAttributeValues: { ':by': N(by) } }
  return { table: TABLE, command: update(key(`account ${i}`, 1), { UpdateExpression: 'ADD balance :by', ...values }) }
}

function give(i: number, amount: number): TransactAction {
  const more = {
    UpdateExpression: 'SET balance = balance - :by',
    ConditionExpression: 'balance >= :by',
    ExpressionAttributeValues: { ':by': N(amount) },
  }
  return { table: TABLE, command: update(key(`account ${i}`, 1), more) }
}

function once(ledger: string): TransactAction {
  const more = { UpdateExpression: 'ADD times :one', ExpressionAttributeValues: { ':one': N(1) } }
  return { table: TABLE, command: update(key(ledger, 1), more) }
}

async function answerOf(request: Promise<unknown>): Promise<Transfer['answer']> {
  try {
    await request
    return 'done'
  } catch (error) {
    if (error instanceof LeaderError) return 'unknown'
    if (!(error instanceof DynamoError)) throw error
    return error.code === 'TransactionCanceledException' ? 'refused' : 'unknown'
  }
}

async function live(world: World, ms: number): Promise<void> {
  const { clock } = world
  let going = true
  const workers = Array.from({ length: WORKERS }, async () => {
    const coordinator = world.coordinator()
    while (going) await world.transfer(coordinator)
  })
  const end = clock.monotonic() + ms
  while (clock.monotonic() < end) {
    await sleep(clock, world.choices.below(6000))
    await world.crash(world.choices.pick(SLICES).id)
  }
  going = false
  await Promise.all(workers)
  // Delayed messages are delivered.
  await sleep(clock, 2 * LATE_MS)
  world.faults = 0
}

async function nothingHeld({ town, clock }: World): Promise<void> {
  for (let turn = 0; turn < 200; turn++) {
    const held = [...town.partitions.values()].flatMap(({ store }) => store.transactions.prepared())
    if (held.length === 0) return
    await sleep(clock, 500)
  }
  throw new Error('something is held for ever')
}

for (const seed of [1, 2, 3]) {
  test(`transactions are atomic under message faults and crashes (seed ${seed})`, async t => {
    const world = new World(t, seed)
    for (const { id } of SLICES) await world.town.build(id)
    for (let i = 0; i < ACCOUNTS; i++) {
      const account = put({ ...key(`account ${i}`, 1), balance: N(OPENING) })
      await world.town.partitions.get(sliceOf(SLICES, account.key).id)!.leader.write(account)
    }
    const run = live(world, LIFE_MS).then(() => nothingHeld(world))
    const state = watch(run)
    while (state.outcome === 'pending') await world.clock.advance(100)
    await run
    const balances = Array.from({ length: ACCOUNTS }, (_, i) =>
      Number(world.item(add(i, 0).command as WriteCommand)!.balance!.N),
    )
    t.is(
      balances.reduce((sum, balance) => sum + balance, 0),
      ACCOUNTS * OPENING,
    )
    const times = (ledger: string) => world.item(once(ledger).command as WriteCommand)?.times?.N
    for (const { ledger, answer } of world.transfers) {
      if (answer === 'done') t.is(times(ledger), '1', ledger)
      else if (answer === 'refused') t.is(times(ledger), undefined, ledger)
      else t.true([undefined, '1'].includes(times(ledger)), ledger)
    }
    const of = (answer: Transfer['answer']) => world.transfers.filter(transfer => transfer.answer === answer).length
    t.log(`${of('done')} done, ${of('refused')} refused, ${of('unknown')} unknown`)
    t.true(of('done') > 5)
  })
}
