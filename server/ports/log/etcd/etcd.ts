/** Stores logs in etcd, for few partitions with moderate writes. See ../README.md for the required etcd settings. */

import { randomUUID } from 'node:crypto'
import { systemClock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import { Periodic } from '../../../base/periodic.ts'
import { EtcdClient, type EtcdOptions, EtcdUnavailable } from '../../etcd/client.ts'
import { listPrefix, rangeReader } from '../../etcd/range.ts'
import type { EtcdSpace } from '../../etcd/space.ts'
import { PrefixWatch } from '../../etcd/watch.ts'
import { type LogStore, LogUnavailable, type Position } from '../log.ts'
import { POLL_MS, pollLogs } from '../poll.ts'
import { LogKeys } from './keys.ts'
import { type EtcdGuard, EtcdLog } from './partition.ts'

export type EtcdLogOptions = EtcdOptions & {
  /** The key prefix, which ends with a slash. */
  prefix: string
  /** Returns an additional condition for appends. It requires that leader keys are in the same etcd. */
  guard?: (partition: string) => EtcdGuard | undefined
  /** Reports whether a log was created before. Such a log is never created again. */
  made?: (partition: string) => Promise<boolean>
}

export class EtcdLogStore implements LogStore {
  readonly isShared = true
  readonly #client: EtcdClient
  readonly #keys: LogKeys
  readonly #options: EtcdLogOptions
  readonly #logs = new Map<string, EtcdLog>()
  readonly #partitions: Set<string>
  readonly #watch: Promise<PrefixWatch>
  readonly #polling = new Periodic(systemClock, POLL_MS, () => pollLogs(this.#logs.values(), systemClock))

  /** Errors: LogUnavailable. */
  static async open(options: EtcdLogOptions): Promise<EtcdLogStore> {
    const client = new EtcdClient(options)
    const keys = new LogKeys(options.prefix)
    try {
      const { found } = await listPrefix(rangeReader(client), keys.ends, true)
      const store = new EtcdLogStore(
        client,
        keys,
        options,
        found.map(({ key }) => keys.partitionOf(key.toString())),
      )
      await store.#watch
      store.#polling.start()
      return store
    } catch (error) {
      client.close()
      throw unavailable(error)
    }
  }

  private constructor(client: EtcdClient, keys: LogKeys, options: EtcdLogOptions, partitions: string[]) {
    this.#client = client
    this.#keys = keys
    this.#options = options
    this.#partitions = new Set(partitions)
    this.#watch = PrefixWatch.begin(client, keys.ends, changes => {
      for (const { key, entry } of changes) {
        const log = this.#logs.get(keys.partitionOf(key))
        if (entry) log?.onEndChanged(entry.value.toString())
      }
    })
  }

  /** Errors: FatalError if the log was there before, and is gone; LogUnavailable. */
  async open(partition: string, base: Position): Promise<EtcdLog> {
    let log = this.#logs.get(partition)
    if (!log) {
      await this.#ensureExists(partition, base).catch(error => Promise.reject(unavailable(error)))
      const guard = () => this.#options.guard?.(partition)
      log = this.#logs.get(partition) ?? new EtcdLog(this.#client, this.#keys, partition, guard)
      this.#logs.set(partition, log)
      this.#partitions.add(partition)
    }
    await log.refresh()
    return log
  }

  async drop(partition: string): Promise<void> {
    const log = this.#logs.get(partition)
    this.#logs.delete(partition)
    this.#partitions.delete(partition)
    await log?.close('the partition was dropped')
    const ranges = [{ key: this.#keys.end(partition) }, this.#keys.range(partition, 0)]
    const request = {
      compare: [],
      success: ranges.map(range => ({ request_delete_range: range })),
      failure: [],
    }
    await this.#client.repeat(member => member.kv.txn(request)).catch(error => Promise.reject(unavailable(error)))
  }

  partitions(): string[] {
    return [...this.#partitions]
  }

  size(): number {
    let sum = 0
    for (const { known } of this.#logs.values()) sum += known.sizes.total
    return sum
  }

  space(): Promise<EtcdSpace | undefined> {
    return this.#client.space()
  }

  async close(): Promise<void> {
    this.#polling.stop()
    ;(await this.#watch).stop()
    await Promise.all([...this.#logs.values()].map(log => log.close('the log is closed')))
    this.#client.close()
  }

  async #ensureExists(partition: string, base: Position): Promise<void> {
    const key = this.#keys.end(partition)
    // This is read first, because another process may create and record the log during the lookup.
    const isMade = await this.#options.made?.(partition)
    const { kvs } = await this.#client.repeat(member => member.kv.range({ key }))
    if (kvs.length > 0) return
    if (isMade) throw new FatalError(`The log of partition ${partition} is gone from etcd. Restore etcd from a backup.`)
    const mark = `${base} ${randomUUID()}`
    const request = {
      compare: [{ key, target: 'Version' as const, result: 'Equal' as const, version: 0 }],
      success: [{ request_put: { key, value: Buffer.from(mark) } }],
      failure: [],
    }
    // It does not matter if another process creates the log first.
    await this.#client.repeat(member => member.kv.txn(request))
  }
}

function unavailable(error: unknown): unknown {
  return error instanceof EtcdUnavailable ? new LogUnavailable(error.message) : error
}
