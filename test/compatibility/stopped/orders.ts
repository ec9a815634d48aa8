/** The table `orders` has a stream, an index and an archive. It is being written and split at the kill. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import { eventually, waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { protect } from '../../api/backups.ts'
import { StreamConsumer } from '../../helpers/stream-consumer.ts'
import { restoreToTime, startBackup } from './jobs.ts'
import type { Site } from './site.ts'
import { grow, STREAM, splitFrom } from './splits.ts'
import {
  contentsOf,
  create,
  definitionOf,
  describe,
  GROUP,
  type Item,
  indexOf,
  itemsOf,
  putAll,
  read,
} from './tables.ts'
import type { Writers } from './writers.ts'

export const ORDERS = 'orders'
const INDEX = 'groups'
const FIRST_ITEMS = itemsOf('first', 40)
/** The time of a restore is exact to about a second. */
const EXACT_MS = 1500

export class Orders {
  readonly #site: Site
  readonly #stream: string
  readonly #settings: object
  /** This consumer keeps the shards and positions that the release has given it. */
  readonly #consumer: StreamConsumer
  /** The table had only its first items at this time. */
  readonly #earlyTime = new Date()
  /** The items that were not put by the writers. */
  readonly #items = [...FIRST_ITEMS]

  static async create(site: Site): Promise<Orders> {
    const { db } = site
    const { LatestStreamArn } = await create(db, ORDERS, [], {
      ...STREAM,
      AttributeDefinitions: [...definitionOf(ORDERS).AttributeDefinitions, GROUP],
      GlobalSecondaryIndexes: [{ ...indexOf(INDEX), Projection: { ProjectionType: 'KEYS_ONLY' } }],
      Tags: [{ Key: 'team', Value: 'shop' }],
      DeletionProtectionEnabled: true,
    })
    await db.updateTimeToLive({ TableName: ORDERS, TimeToLiveSpecification: { Enabled: true, AttributeName: 'end' } })
    await protect(db, ORDERS)
    await putAll(db, ORDERS, FIRST_ITEMS)
    await sleep(EXACT_MS)
    const orders = new Orders(site, LatestStreamArn!, await settingsOf(site))
    await sleep(EXACT_MS)
    return orders
  }

  private constructor(site: Site, stream: string, settings: object) {
    this.#site = site
    this.#stream = stream
    this.#settings = settings
    this.#consumer = new StreamConsumer(stream, { hasEarlierIds: true })
  }

  /** Reads the stream so far, and waits until the archive covers the early time. */
  async follow(): Promise<void> {
    await this.#consumer.catchUp(this.#site.ask)
    await waitFor('the early time is archived', async () => {
      const { ContinuousBackupsDescription } = await this.#site.db.describeContinuousBackups({ TableName: ORDERS })
      return ContinuousBackupsDescription!.PointInTimeRecoveryDescription!.LatestRestorableDateTime! > this.#earlyTime
    })
  }

  async grow(): Promise<void> {
    this.#items.push(...(await grow(this.#site, ORDERS, this.#items)))
  }

  /** The first answer after the upgrade has every acknowledged write. */
  async checkOpened(t: ExecutionContext, writers: Writers): Promise<void> {
    const found = await waitForSuccess('the table is served', () => read(this.#site.db, ORDERS))
    t.like(found, { ...contentsOf(this.#items), ...writers.expected({}) }, 'the acknowledged writes')
    t.deepEqual(await settingsOf(this.#site), this.#settings)
  }

  /** The split from this number of partitions ends. The index, the stream, the archive and a backup match the table. */
  async checkContinued(t: ExecutionContext, writers: Writers, partitions: number): Promise<void> {
    const { db, ask } = this.#site
    const [early] = await Promise.all([
      restoreToTime(db, ORDERS, this.#earlyTime),
      splitFrom(this.#site, ORDERS, partitions),
    ])
    t.deepEqual(early, contentsOf(FIRST_ITEMS), 'the early time')
    const later = itemsOf('later', 40)
    await putAll(db, ORDERS, later)

    // A transaction that the kill has interrupted is applied completely or not at all.
    const contents = await read(db, ORDERS)
    t.deepEqual(contents, { ...contentsOf([...this.#items, ...later]), ...writers.expected(contents) })
    const keys = Object.keys(contents).sort()
    await eventually(async () => Object.keys(await read(db, ORDERS, INDEX)).sort(), keys)
    for (const consumer of [this.#consumer, new StreamConsumer(this.#stream, { hasEarlierIds: true })]) {
      await consumer.catchUp(ask)
      consumer.checkOrder()
      t.deepEqual(consumer.records.map(({ dynamodb }) => (dynamodb.Keys as Item).pk!.S).sort(), keys, 'the stream')
    }
    const [backedUp, latest] = await Promise.all([
      startBackup(this.#site, ORDERS).then(backup => backup.result()),
      restoreToTime(db, ORDERS),
    ])
    t.deepEqual(backedUp, contents, 'a new backup')
    t.deepEqual(latest, contents, 'the latest time')
  }
}

async function settingsOf({ db }: Site): Promise<object> {
  const table = await describe(db, ORDERS)
  const { TableId, TableArn, CreationDateTime, KeySchema, LatestStreamArn, DeletionProtectionEnabled } = table
  return {
    ...{ TableId, TableArn, CreationDateTime, KeySchema, LatestStreamArn, DeletionProtectionEnabled },
    tags: (await db.listTagsOfResource({ ResourceArn: TableArn })).Tags,
    timeToLive: (await db.describeTimeToLive({ TableName: ORDERS })).TimeToLiveDescription?.AttributeName,
  }
}
