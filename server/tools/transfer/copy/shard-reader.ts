/** Reads one shard of a stream, and keeps track of whether it has reached the newest record. */
import type { Item } from '../../../data/model/item.ts'
import { parseIterator } from '../../../services/streams/iterator.ts'
import { hasCode } from '../endpoint.ts'
import type { Context } from './context.ts'
import type { ShardPosition } from './state.ts'

export type StreamRecord = {
  /** It is present if the time to live deleted the item. */
  userIdentity?: object
  dynamodb: { Keys: Item; SequenceNumber: string; ApproximateCreationDateTime?: number; SizeBytes?: number }
}

type Page = { Records?: StreamRecord[]; NextShardIterator?: string }

/** Records that were not read are no longer in the stream. The message says how that showed. */
export class StreamGap extends Error {}

/** A page of this size may have been cut short, so more records are likely to wait. */
const FULL_RECORDS = 500
const FULL_BYTES = 400_000
/** A record of this age is a recent one. Some servers round the times of records down to the minute. */
const RECENT_MS = 120_000
/** A new shard may be listed before it can be read. */
const MAX_MISSES = 8

export class ShardReader implements ShardPosition {
  readonly id: string
  after: string | undefined
  isFinished: boolean
  /** The time up to which the shard has been read, as far as that can be known. */
  readAt = 0
  readonly #context: Context
  readonly #arn: string
  #iterator: string | undefined
  /** An empty page proves nothing to a reader that is behind. This many more in a row are needed. */
  #emptyPagesNeeded: number
  #isPageFull = false
  #misses = 0
  /** The position of the shard's end after the writers have stopped. */
  #end: bigint | undefined

  constructor(context: Context, arn: string, { id, after, isFinished }: ShardPosition) {
    this.id = id
    this.after = after
    this.isFinished = isFinished
    this.#context = context
    this.#arn = arn
    this.#emptyPagesNeeded = context.timing.emptyPages
  }

  get isBehind(): boolean {
    return !this.isFinished && (this.#emptyPagesNeeded > 0 || this.#isPageFull)
  }

  get isMissing(): boolean {
    return this.#misses > 0
  }

  /**
   * Skips the existing records. That position cannot be saved, so a reader that loses its iterator before the first
   * record starts from the oldest one. That only repeats work.
   */
  async skipToEnd(): Promise<void> {
    try {
      this.#iterator = await this.#open({ ShardIteratorType: 'LATEST' })
      this.#emptyPagesNeeded = 0
    } catch (error) {
      if (!hasCode(error, 'ResourceNotFoundException')) throw error
    }
  }

  /** Only Tavola's iterators show their positions, so this does nothing for another source. It asks only once. */
  async markEnd(): Promise<void> {
    if (this.#end !== undefined || positionOf(this.#iterator) === undefined) return
    try {
      this.#end = positionOf(await this.#open({ ShardIteratorType: 'LATEST' }))
    } catch (error) {
      if (!hasCode(error, 'ResourceNotFoundException')) throw error
    }
  }

  /** Whether all records before the marked end are known to have been read. */
  get hasReachedEnd(): boolean {
    const position = positionOf(this.#iterator)
    return this.#end !== undefined && position !== undefined && position >= this.#end
  }

  /** Reads a page and moves past it. Errors: StreamGap. */
  async read(): Promise<StreamRecord[]> {
    const now = this.#context.now()
    const page = await this.#nextPage()
    if (!page) return []
    const { Records = [], NextShardIterator } = page
    const last = Records.at(-1)?.dynamodb
    this.#iterator = NextShardIterator
    // A listing that shows the shard as closed does not mean that it has been read. Only this does.
    this.isFinished = !NextShardIterator
    const bytes = Records.reduce((sum, record) => sum + (record.dynamodb.SizeBytes ?? 0), 0)
    this.#isPageFull = Records.length >= FULL_RECORDS || bytes >= FULL_BYTES
    if (last) {
      this.after = last.SequenceNumber
      this.readAt = Math.min(now, timeOf(Records.at(-1)!, this.#context))
      this.#emptyPagesNeeded = now - this.readAt < RECENT_MS ? 0 : this.#context.timing.emptyPages
    } else if (this.#emptyPagesNeeded > 0) this.#emptyPagesNeeded--
    if (!this.isBehind) this.readAt = now
    return Records
  }

  /** Resolves with undefined if the attempt must be repeated. */
  async #nextPage(): Promise<Page | undefined> {
    try {
      if (this.#iterator === undefined) {
        const ShardIteratorType = this.after === undefined ? 'TRIM_HORIZON' : 'AFTER_SEQUENCE_NUMBER'
        this.#emptyPagesNeeded = this.#context.timing.emptyPages
        this.#iterator = await this.#open({ ShardIteratorType, SequenceNumber: this.after })
      }
      // A closed shard may have no iterator after its last record.
      const page = this.#iterator ? await this.#call<Page>('GetRecords', { ShardIterator: this.#iterator }) : {}
      this.#misses = 0
      return page
    } catch (error) {
      if (hasCode(error, 'TrimmedDataAccessException')) throw new StreamGap('Unread records of the stream have expired')
      if (!hasCode(error, 'ExpiredIteratorException', 'ResourceNotFoundException')) throw error
      if (error.code === 'ResourceNotFoundException' && ++this.#misses >= MAX_MISSES)
        throw new StreamGap(`The shard ${this.id} disappeared before it was read to its end`)
      this.#iterator = undefined
      this.#emptyPagesNeeded = this.#context.timing.emptyPages
      return undefined
    }
  }

  async #open(position: object): Promise<string | undefined> {
    const input = { StreamArn: this.#arn, ShardId: this.id, ...position }
    return (await this.#call<{ ShardIterator?: string }>('GetShardIterator', input)).ShardIterator
  }

  #call<T>(operation: string, input: object): Promise<T> {
    return this.#context.from.call<T>(operation, input, { service: 'streams' })
  }
}

function positionOf(iterator: string | undefined): bigint | undefined {
  return iterator === undefined ? undefined : parseIterator(iterator)?.from
}

/** Returns the time of a change on the local clock. Its age is measured on the source's clock, which may differ. */
export function timeOf({ dynamodb }: StreamRecord, { now, from }: Context): number {
  const ageMs = from.now() - (dynamodb.ApproximateCreationDateTime ?? Number.POSITIVE_INFINITY) * 1000
  return now() - Math.max(0, ageMs)
}
