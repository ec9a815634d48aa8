/**
 * One partition's log in etcd. Appends that arrive during a transaction are grouped into the next one. A transaction
 * without a response is sent again, and its token shows whether it took effect.
 */

import { randomUUID } from 'node:crypto'
import type { Etcd3, ICompare, IRequestOp, ITxnResponse } from 'etcd3'
import { retry } from '../../../base/async/retry.ts'
import { keepAliveClock } from '../../../base/clock.ts'
import { type EtcdClient, EtcdUnavailable, isTransient } from '../../etcd/client.ts'
import { pack, unpack } from '../compression.ts'
import {
  type LoggedEntry,
  LogLost,
  LogUnavailable,
  type PartitionLog,
  type Position,
  PositionConflict,
} from '../log.ts'
import { type Extent, NOWHERE, RemoteLog } from '../remote-log.ts'
import { type LogKeys, placeOf, positionOf } from './keys.ts'

/** An append succeeds only if this leader key is still at this revision. */
export type EtcdGuard = { key: string; revision: number }

/** An extent with the value of the end key. */
type MarkedExtent = Extent & { mark: string }

type Txn = { compare: ICompare[]; success: IRequestOp[]; failure: IRequestOp[] }

type Append = { position: Position; bytes: Uint8Array; resolve: () => void; reject: (error: Error) => void }

/** Entries are grouped up to this size. A larger entry is sent alone. */
const GROUP_BYTES = 4 * 1024 * 1024
/** Larger entries are compressed to fit etcd's `--max-request-bytes` of 16 MB. */
const MAX_PLAIN = 15 * 1024 * 1024
const GROUP_ENTRIES = 500
/** An append is retried this long, which covers member failures and elections. */
const RETRY_LIMIT_MS = 15_000
const RETRY_MS = 50
/** A transaction gets the time to be stored at this rate, because sending a large one again only slows it down. */
const BYTES_PER_MS = 4000
/** Fewer entries than this are read without listing their sizes first. */
const FEW_ENTRIES = 4
const PAGE_ENTRIES = 1000

export class EtcdLog extends RemoteLog implements PartitionLog {
  readonly #client: EtcdClient
  readonly #keys: LogKeys
  readonly #partition: string
  readonly #guard: () => EtcdGuard | undefined
  /** The value of the end key that the next append expects. */
  #mark = ''
  /** The last watched value of the end key. It may belong to a transaction that is still in flight. */
  #watchedMark = ''
  #queue: Append[] = []
  #busy = false
  #draining: Promise<void> | undefined

  constructor(client: EtcdClient, keys: LogKeys, partition: string, guard: () => EtcdGuard | undefined) {
    super()
    this.#client = client
    this.#keys = keys
    this.#partition = partition
    this.#guard = guard
  }

  append(bytes: Uint8Array, expected: Position): Promise<void> {
    if (this.over) return Promise.reject(this.over)
    if (expected !== this.tail) return Promise.reject(this.#conflict(expected))
    this.tail += 1
    return new Promise((resolve, reject) => {
      this.#queue.push({ position: this.tail, bytes, resolve, reject })
      if (!this.#busy) this.#draining = this.#drain()
    })
  }

  async read(after: Position, maxBytes: number): Promise<LoggedEntry[]> {
    const first = Math.max(after + 1, this.start())
    if (first > this.end()) return []
    const range = await this.#pageOf(first, maxBytes)
    // The size of the page is not known, so each attempt gets twice as long.
    let attempts = 0
    const limitMs = () => Math.min(RETRY_LIMIT_MS, this.#client.timeouts.etcdCallMs * 2 ** attempts++)
    const read = (member: Etcd3) => member.kv.range(range, { deadline: Date.now() + limitMs() })
    const { kvs } = await available(this.#client.repeat(read, RETRY_LIMIT_MS))
    const found: LoggedEntry[] = []
    for (let bytes = 0, i = 0; i < kvs.length && bytes < maxBytes; i++) {
      const { position, size, isPacked } = placeOf(kvs[i]!.key)
      const { value } = kvs[i]!
      found.push({ position, bytes: isPacked ? await unpack(value) : value })
      this.appended(position, size)
      bytes += size
    }
    if (found.length === 0) throw new LogUnavailable(`entry ${first} of partition ${this.#partition} is not there`)
    return found
  }

  async refresh(): Promise<void> {
    if (this.over) throw this.over
    const { mark, end } = await this.find(() => this.#readExtent())
    // Pending appends keep their expected positions; etcd refuses them if those are wrong.
    if (this.#busy) return
    this.#mark = mark
    this.tail = end
  }

  async poll(): Promise<void> {
    await this.find(() => this.#readExtent())
  }

  resume(end: Position): boolean {
    if (this.over || this.#busy || this.end() !== end || positionOf(this.#watchedMark) !== end) return false
    this.#mark = this.#watchedMark
    this.tail = end
    return true
  }

  async close(reason: string): Promise<void> {
    this.finish(reason)
    await this.#draining
  }

  /** Records a watched change of the end key. */
  onEndChanged(mark: string): void {
    this.#watchedMark = mark
    this.reaches(positionOf(mark))
  }

  protected async purge(upTo: Position): Promise<void> {
    await this.#client.repeat(member => member.kv.deleteRange(this.#keys.range(this.#partition, 0, upTo + 1)))
  }

  /** Reads both ends of the log in one transaction. Errors: LogUnavailable. */
  async #readExtent(): Promise<MarkedExtent> {
    const first = { ...this.#keys.range(this.#partition, 0), limit: 1, keys_only: true }
    const last = { key: this.#keys.end(this.#partition) }
    const request = { compare: [], success: [{ request_range: last }, { request_range: first }], failure: [] }
    const { responses } = await available(this.#client.repeat(member => member.kv.txn(request)))
    const mark = responses[0]!.response_range.kvs[0]?.value.toString()
    if (mark === undefined) throw new LogLost(`partition ${this.#partition} has no log`)
    const entry = responses[1]!.response_range.kvs[0]
    const end = positionOf(mark)
    return { mark, first: entry ? placeOf(entry.key).position : end + 1, end }
  }

  async #drain(): Promise<void> {
    this.#busy = true
    while (this.#queue.length > 0) {
      const group = this.#takeGroup()
      try {
        await this.#commit(group)
        for (const { position, bytes, resolve } of group) {
          this.appended(position, bytes.length)
          resolve()
        }
      } catch (error) {
        // The queued appends depend on the failed one. New appends need a `refresh`.
        this.tail = NOWHERE
        this.isSilent ||= error instanceof LogUnavailable
        for (const { reject } of [...group, ...this.#queue.splice(0)]) reject(error as Error)
      }
    }
    this.#busy = false
  }

  #takeGroup(): Append[] {
    let bytes = 0
    const end = this.#queue.findIndex((append, i) => {
      bytes += append.bytes.length
      return i > 0 && (i === GROUP_ENTRIES || bytes > GROUP_BYTES)
    })
    return this.#queue.splice(0, end < 0 ? this.#queue.length : end)
  }

  async #commit(group: Append[]): Promise<void> {
    const mark = `${group.at(-1)!.position} ${randomUUID()}`
    const puts = await Promise.all(group.map(append => this.#putOf(append)))
    const extraMs = puts.reduce((sum, put) => sum + put.request_put!.value!.length, 0) / BYTES_PER_MS
    const retryIf = (error: Error) => isTransient(error) && !this.over
    const answer = await retry(keepAliveClock, { pauseMs: RETRY_MS, limitMs: RETRY_LIMIT_MS, retryIf }, () =>
      this.#sendUntilAnswered(this.#requestOf(puts, mark), extraMs),
    ).catch(error => Promise.reject(new LogUnavailable(`partition ${this.#partition}: ${error.message}`)))
    if (!answer.succeeded && endOf(answer) !== mark) throw this.#conflict(group[0]!.position - 1)
    this.#mark = mark
  }

  /** Resends a transaction until a response arrives. It takes effect at most once. */
  #sendUntilAnswered(request: Txn, extraMs: number): Promise<ITxnResponse> {
    const { etcdCallMs, etcdResendMs } = this.#client.timeouts
    return new Promise((resolve, reject) => {
      let timer: NodeJS.Timeout
      const send = () =>
        this.#client
          .once(member => member.kv.txn(request, { deadline: Date.now() + etcdCallMs + extraMs }))
          .then(resolve, reject)
          .finally(() => clearTimeout(timer))
      // The delay doubles, because etcd may only be slow.
      const sendAfter = (ms: number) => {
        timer = setTimeout(() => {
          sendAfter(2 * ms)
          void send()
        }, ms)
      }
      // etcd drops pending proposals when it loses its leader.
      sendAfter(etcdResendMs + extraMs)
      void send()
    })
  }

  async #putOf({ position, bytes }: Append): Promise<IRequestOp> {
    const isPacked = bytes.length > MAX_PLAIN
    const { buffer, byteOffset, byteLength } = isPacked ? await pack(bytes) : bytes
    const key = this.#keys.entry(this.#partition, { position, size: bytes.length, isPacked })
    return { request_put: { key, value: Buffer.from(buffer, byteOffset, byteLength) } }
  }

  #requestOf(puts: IRequestOp[], mark: string): Txn {
    const key = this.#keys.end(this.#partition)
    const compare: ICompare[] = [{ key, target: 'Value', result: 'Equal', value: Buffer.from(this.#mark) }]
    const guard = this.#guard()
    if (guard)
      compare.push({ key: Buffer.from(guard.key), target: 'Mod', result: 'Equal', mod_revision: guard.revision })
    return {
      compare,
      success: [...puts, { request_put: { key, value: Buffer.from(mark) } }],
      failure: [{ request_range: { key } }],
    }
  }

  /** The keys of about `maxBytes` of entries. */
  async #pageOf(first: Position, maxBytes: number): Promise<{ key: Buffer; range_end: Buffer }> {
    if (this.end() - first < FEW_ENTRIES) return this.#keys.range(this.#partition, first)
    const range = { ...this.#keys.range(this.#partition, first), keys_only: true, limit: PAGE_ENTRIES }
    const { kvs } = await available(this.#client.repeat(member => member.kv.range(range)))
    let last = first
    for (let bytes = 0, i = 0; i < kvs.length && bytes < maxBytes; i++) {
      const { position, size } = placeOf(kvs[i]!.key)
      last = position
      bytes += size
    }
    return this.#keys.range(this.#partition, first, last + 1)
  }

  #conflict(expected: Position): PositionConflict {
    return new PositionConflict(
      `partition ${this.#partition}: expected ${expected}, the log does not end there, or the leader is another one`,
    )
  }
}

/** Returns the value of the end key from a refused transaction. */
function endOf({ responses }: ITxnResponse): string | undefined {
  return responses[0]?.response_range.kvs[0]?.value.toString()
}

/** Converts the errors of etcd to those of the log port. */
export function available<T>(answer: Promise<T>): Promise<T> {
  return answer.catch(error => {
    throw error instanceof EtcdUnavailable ? new LogUnavailable(error.message) : error
  })
}
