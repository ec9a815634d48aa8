/** Writes orders, transfers and deletions without a pause, remembers which were acknowledged, and compares the tables with that. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NativeAttributeValue } from '@aws-sdk/lib-dynamodb'
import type { Random } from '../../../scripts/harness/random.ts'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { Receiver } from '../../helpers/receiver.ts'
import { connect, makeTable } from './tables.ts'

const ACCOUNTS = Array.from({ length: 12 }, (_, i) => `account-${i}`)
const TABLES = ['orders', 'bank', 'ledger', 'carts']
const PAUSE_MS = 30
/** A cart is deleted when this many later ones exist, so that every older copy of a store has deleted items. */
const CARTS = 10

/** Writes that were acknowledged between `after` and `before` may be missing. `torn` transactions may be incomplete. */
export type Allowance = { after: number; before?: number; torn: number; hasNewStream?: boolean }

export const NO_LOSS: Allowance = { after: Number.POSITIVE_INFINITY, torn: 0 }
/** A killed process loses its open transaction, and a follower lags. Both take far less, even on a busy machine. */
export const LAST_MOMENTS_MS = 5000

export const tornIn = (plan: string) => new Set(plan.match(/transaction \S+ of/g)).size

type Plain = Record<string, NativeAttributeValue>

export class Load {
  readonly api: ReturnType<typeof connect>
  /** The time at which the latest of the acknowledged writes was sent. */
  lastAcknowledgedSentAt = 0
  readonly #endpoint: string
  readonly #choices: Random
  /** The times of the acknowledgements, by item ID. */
  readonly #acknowledged = new Map<string, number>()
  /** The sum of the transfers that the ledger does not explain, after transactions were reported as incomplete. */
  readonly #offsets = new Map<string, number>()
  /** The carts that are not deleted yet, oldest first, and the times at which the others were. */
  readonly #carts: string[] = []
  readonly #deleted = new Map<string, number>()
  readonly #excused = new Set<string>()
  #receiver: Receiver | undefined
  #count = 0
  /** The trigger need not get the orders with a lower number. */
  #triggeredFrom = 0
  #writers: Promise<void>[] = []
  #isRunning = false

  constructor(endpoint: string, choices: Random) {
    this.#endpoint = endpoint
    this.#choices = choices
    this.api = connect(endpoint)
  }

  /** Replaces the tables of an earlier run. */
  async create(): Promise<void> {
    const { db, docs } = this.api
    for (const TableName of TABLES) {
      const isGone = (error: Error) => error.name === 'ResourceNotFoundException'
      await waitForSuccess(`${TableName} is absent`, () => db.deleteTable({ TableName }).then(() => false, isGone))
    }
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' as const }
    await makeTable(db, 'orders', {
      AttributeDefinitions: ['id', 'owner'].map(AttributeName => ({ AttributeName, AttributeType: 'S' })),
      GlobalSecondaryIndexes: [
        {
          IndexName: 'byOwner',
          KeySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
          Projection: { ProjectionType: 'ALL' },
        },
      ],
      StreamSpecification,
      Tags: [{ Key: 'team', Value: 'shop' }],
    })
    for (const name of TABLES.slice(1)) await makeTable(db, name)
    for (const id of ACCOUNTS) await docs.put({ TableName: 'bank', Item: { id, balance: 0 } })
    for (const TableName of TABLES) {
      const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
      await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification })
    }
    this.#receiver = await Receiver.start()
    const mapping = {
      EventSourceArn: await this.#streamArn(),
      FunctionName: this.#receiver.url,
      StartingPosition: 'TRIM_HORIZON',
    }
    await this.#post('/2015-03-31/event-source-mappings', mapping, 'lambda')
  }

  start(): void {
    this.#isRunning = true
    const writer = async (write: (id: string) => Promise<unknown>) => {
      for (; this.#isRunning; await sleep(PAUSE_MS)) {
        const id = `item-${this.#count++}`
        const sentAt = Date.now()
        try {
          await write(id)
          this.lastAcknowledgedSentAt = Math.max(this.lastAcknowledgedSentAt, sentAt)
          if (write !== this.#replaceCart) this.#acknowledged.set(id, Date.now())
        } catch {
          await sleep(300)
        }
      }
    }
    this.#writers = [this.#order, this.#order, this.#transfer, this.#transfer, this.#replaceCart].map(writer)
  }

  /** Resolves when this many more writes have been acknowledged. */
  async progress(writes: number): Promise<void> {
    const goal = this.#acknowledged.size + writes
    await waitForSuccess('writes are acknowledged', async () => this.#acknowledged.size >= goal)
  }

  /** Two diverged histories use the same sequence numbers, so the trigger skips some changes of the second. */
  excuseTrigger(): void {
    this.#triggeredFrom = this.#count
  }

  async stop(): Promise<void> {
    this.#isRunning = false
    await Promise.all(this.#writers)
  }

  readonly #order = (id: string) =>
    this.api.docs.put({ TableName: 'orders', Item: { id, owner: this.#choices.pick(ACCOUNTS) } }, limited())

  readonly #replaceCart = async (id: string) => {
    await this.api.docs.put({ TableName: 'carts', Item: { id } }, limited())
    if (this.#carts.push(id) <= CARTS) return
    const oldest = this.#carts.shift()!
    await this.api.docs.delete({ TableName: 'carts', Key: { id: oldest } }, limited())
    this.#deleted.set(oldest, Date.now())
  }

  readonly #transfer = (id: string) => {
    const first = this.#choices.below(ACCOUNTS.length)
    const [from, to] = [
      ACCOUNTS[first]!,
      ACCOUNTS[(first + 1 + this.#choices.below(ACCOUNTS.length - 1)) % ACCOUNTS.length]!,
    ]
    const add = (account: string, amount: number) => ({
      Update: {
        TableName: 'bank',
        Key: { id: account },
        UpdateExpression: 'ADD balance :n',
        ExpressionAttributeValues: { ':n': amount },
      },
    })
    const TransactItems = [add(from, -1), add(to, 1), { Put: { TableName: 'ledger', Item: { id, from, to } } }]
    return this.api.docs.transactWrite({ TransactItems }, limited())
  }

  /** Call this while nothing is written. Returns a summary. */
  async check(allowance: Allowance): Promise<string> {
    const { db } = this.api
    let orders: Plain[] = []
    let ledger: Plain[] = []
    // Transactions that were interrupted are resolved within seconds, and scans do not wait for them.
    await waitForSuccess('every transaction is whole or absent', async () => {
      ;[orders, ledger] = [await this.scan('orders'), await this.scan('ledger')]
      const unexplained = new Map((await this.scan('bank')).map(({ id, balance }) => [id as string, balance as number]))
      for (const { from, to } of ledger)
        unexplained.set(from, unexplained.get(from)! + 1).set(to, unexplained.get(to)! - 1)
      const off = ACCOUNTS.reduce((sum, id) => sum + Math.abs(unexplained.get(id)! - (this.#offsets.get(id) ?? 0)), 0)
      assert.ok(off <= 2 * allowance.torn, `the balances are off by ${off}`)
      for (const [id, rest] of unexplained) this.#offsets.set(id, rest)
    })
    const present = new Set([...orders, ...ledger].map(({ id }) => id))
    const lost = [...this.#acknowledged].filter(([id]) => !present.has(id))
    const isOwed = ([, time]: [string, number]) => time <= allowance.after || time > (allowance.before ?? Infinity)
    assert.deepEqual(lost.filter(isOwed), [], 'acknowledged writes are lost')
    const carts = new Set<string>()
    await waitForSuccess('the carts are read', async () => {
      for (const { id } of await this.scan('carts')) carts.add(id)
    })
    const returned = [...this.#deleted].filter(([id]) => carts.has(id))
    assert.deepEqual(returned.filter(isOwed), [], 'deleted items have returned')
    const compared = `${this.#acknowledged.size} acknowledged writes and ${this.#deleted.size} deletions compared`
    const summary = `${compared}, ${lost.length + returned.length} lost`
    for (const [id] of returned) this.#deleted.delete(id)
    for (const [id] of lost) this.#acknowledged.delete(id)

    const ids = (items: Plain[]) => items.map(({ id }) => id as string).sort()
    await waitForSuccess('the index matches', async () =>
      assert.deepEqual(ids(await this.scan('orders', 'byOwner')), ids(orders)),
    )
    const recorded = await this.#stream()
    if (allowance.hasNewStream) for (const id of ids(orders)) if (!recorded.includes(id)) this.#excused.add(id)
    const expected = ids(orders).filter(id => !this.#excused.has(id))
    assert.deepEqual(recorded.sort(), expected, 'the stream does not match its table')
    await waitForSuccess('the trigger has got every order', async () => {
      const records = this.#receiver!.bodies<{ Records: StreamRecord[] }>().flatMap(({ Records }) => Records)
      const delivered = new Set(records.map(({ dynamodb }) => dynamodb.Keys.id.S))
      assert.deepEqual(
        expected.filter(id => !delivered.has(id) && Number(id.split('-')[1]) >= this.#triggeredFrom),
        [],
      )
    })
    const { Table } = await db.describeTable({ TableName: 'orders' })
    assert.deepEqual((await db.listTagsOfResource({ ResourceArn: Table!.TableArn })).Tags, [
      { Key: 'team', Value: 'shop' },
    ])
    return summary
  }

  async scan(TableName: string, IndexName?: string, ConsistentRead = !IndexName): Promise<Plain[]> {
    const items: Plain[] = []
    let ExclusiveStartKey: Plain | undefined
    do {
      const page = await this.api.docs.scan({ TableName, IndexName, ConsistentRead, ExclusiveStartKey })
      items.push(...page.Items!)
      ExclusiveStartKey = page.LastEvaluatedKey
    } while (ExclusiveStartKey)
    return items
  }

  async #streamArn(): Promise<string> {
    return (await this.api.db.describeTable({ TableName: 'orders' })).Table!.LatestStreamArn!
  }

  /** Returns the item IDs of all stream records. */
  async #stream(): Promise<string[]> {
    const call = (name: string, input: object) => this.#post('/', input, 'dynamodb', `DynamoDBStreams_20120810.${name}`)
    const StreamArn = await this.#streamArn()
    const ids: string[] = []
    for (const { ShardId } of (await call('DescribeStream', { StreamArn })).StreamDescription.Shards) {
      let { ShardIterator } = await call('GetShardIterator', { StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' })
      while (ShardIterator) {
        const { Records, NextShardIterator } = await call('GetRecords', { ShardIterator })
        ids.push(...Records.map(({ dynamodb }: StreamRecord) => dynamodb.Keys.id.S))
        ShardIterator = Records.length > 0 && NextShardIterator
      }
    }
    return ids
  }

  async #post(path: string, input: object, service: string, target?: string) {
    const headers = {
      authorization: `AWS4-HMAC-SHA256 Credential=a/20000101/us-east-1/${service}/aws4_request, SignedHeaders=host, Signature=0`,
      'x-amz-date': '20000101T000000Z',
      'content-type': target ? 'application/x-amz-json-1.0' : 'application/json',
      ...(target && { 'x-amz-target': target }),
    }
    const response = await fetch(this.#endpoint + path, { method: 'POST', headers, body: JSON.stringify(input) })
    const text = await response.text()
    assert.ok(response.ok, text)
    return JSON.parse(text)
  }
}

type StreamRecord = { dynamodb: { Keys: { id: { S: string } } } }

const limited = () => ({ abortSignal: AbortSignal.timeout(8000) })
