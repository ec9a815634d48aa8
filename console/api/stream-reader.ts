/** Follows all shards of a stream, including those that splits and merges create. */
import type { Item } from '../model/types.ts'
import type { Client } from './client.ts'

export type StreamRecord = {
  eventID: string
  eventName: 'INSERT' | 'MODIFY' | 'REMOVE'
  /** It is present if the item has expired. */
  userIdentity?: object
  dynamodb: { ApproximateCreationDateTime: number; Keys: Item; OldImage?: Item; NewImage?: Item }
}

/** `RECENT` begins with the earlier records, unless there are too many to read. */
export type Position = 'RECENT' | 'LATEST' | 'TRIM_HORIZON'

type Page = { Records: StreamRecord[]; NextShardIterator?: string }
type Description = { StreamDescription: { Shards: { ShardId: string }[]; LastEvaluatedShardId?: string } }

export const KEPT_RECORDS = 200
const API = 'DynamoDBStreams'
const DISCOVERY_INTERVAL_MS = 10_000
/** A stream cannot be read backwards. This bounds the work of finding its latest records, in all shards together. */
const MAX_EARLIER_RECORDS = 10_000
const MAX_EARLIER_PAGES_PER_SHARD = 10

export class StreamReader {
  readonly #client: Client
  readonly #arn: string
  /** The iterator of a shard that has ended is undefined. */
  readonly #iterators = new Map<string, string | undefined>()
  #position: Position
  #earlierRecords = 0
  #nextDiscovery = 0
  #records: StreamRecord[] = []
  #reading: Promise<StreamRecord[]> | undefined
  /** Whether `RECENT` has given up, so that only new records are shown. */
  lacksEarlier = false

  constructor(client: Client, arn: string, position: Position) {
    this.#client = client
    this.#arn = arn
    this.#position = position
  }

  /** Reads every shard once and returns the latest records, newest first. After an error it continues without a gap. */
  read(): Promise<StreamRecord[]> {
    this.#reading ??= this.#readShards().finally(() => (this.#reading = undefined))
    return this.#reading
  }

  async #readShards(): Promise<StreamRecord[]> {
    if (Date.now() >= this.#nextDiscovery) await this.#discoverShards()
    for (const [shard, ShardIterator] of this.#iterators) {
      if (!ShardIterator) continue
      const page = await this.#page(ShardIterator)
      this.#iterators.set(shard, page.NextShardIterator)
      if (!page.NextShardIterator) this.#nextDiscovery = 0
      this.#records = latestOf(page.Records.reverse(), this.#records)
    }
    return this.#records
  }

  async #discoverShards(): Promise<void> {
    let ExclusiveStartShardId: string | undefined
    do {
      const input = { StreamArn: this.#arn, ExclusiveStartShardId }
      const { StreamDescription }: Description = await this.#client.call('DescribeStream', input, API)
      for (const { ShardId } of StreamDescription.Shards) if (!this.#iterators.has(ShardId)) await this.#open(ShardId)
      ExclusiveStartShardId = StreamDescription.LastEvaluatedShardId
    } while (ExclusiveStartShardId)
    // All records of a shard that appears later are new.
    this.#position = 'TRIM_HORIZON'
    if (this.#iterators.size > 0) this.#nextDiscovery = Date.now() + DISCOVERY_INTERVAL_MS
  }

  async #open(ShardId: string): Promise<void> {
    const position = this.#position
    const iterator = await this.#iterator(ShardId, position === 'RECENT' ? 'LATEST' : position)
    const earlier = position === 'RECENT' && !this.lacksEarlier ? await this.#readEarlier(ShardId) : undefined
    this.#iterators.set(ShardId, earlier ? earlier.next : iterator)
    if (position !== 'RECENT') return
    // The earlier records of only some shards would look complete.
    this.lacksEarlier = !earlier
    this.#records = earlier ? latestOf(earlier.records, this.#records) : []
  }

  /** Resolves with undefined if the shard has too many records. */
  async #readEarlier(ShardId: string): Promise<{ records: StreamRecord[]; next: string | undefined } | undefined> {
    let records: StreamRecord[] = []
    let next: string | undefined = await this.#iterator(ShardId, 'TRIM_HORIZON')
    for (let pages = 0; next; pages++) {
      if (pages > MAX_EARLIER_PAGES_PER_SHARD || this.#earlierRecords > MAX_EARLIER_RECORDS) return undefined
      const page: Page = await this.#page(next)
      next = page.NextShardIterator
      if (page.Records.length === 0) break
      this.#earlierRecords += page.Records.length
      records = latestOf(page.Records.reverse(), records)
    }
    return { records, next }
  }

  async #iterator(ShardId: string, ShardIteratorType: string): Promise<string> {
    const input = { StreamArn: this.#arn, ShardId, ShardIteratorType }
    return (await this.#client.call<{ ShardIterator: string }>('GetShardIterator', input, API)).ShardIterator
  }

  #page(ShardIterator: string): Promise<Page> {
    return this.#client.call('GetRecords', { ShardIterator }, API)
  }
}

/** Both lists and the result have the newest record first. `later` comes first within one second. */
function latestOf(later: StreamRecord[], earlier: StreamRecord[]): StreamRecord[] {
  return [...later, ...earlier]
    .sort((a, b) => b.dynamodb.ApproximateCreationDateTime - a.dynamodb.ApproximateCreationDateTime)
    .slice(0, KEPT_RECORDS)
}
