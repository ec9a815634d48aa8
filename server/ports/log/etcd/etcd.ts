/** Stores logs in etcd, for few partitions with moderate writes. See ../README.md for the required etcd settings. */

import { randomUUID } from 'node:crypto'
import { systemClock } from '../../../base/clock.ts'
import { EtcdClient, type EtcdOptions } from '../../etcd/client.ts'
import { listPrefix, rangeReader } from '../../etcd/range.ts'
import type { EtcdSpace } from '../../etcd/space.ts'
import { PrefixWatch } from '../../etcd/watch.ts'
import { LogLost, type LogStore, type Position } from '../log.ts'
import { RemoteLogs } from '../remote-logs.ts'
import { LogKeys } from './keys.ts'
import { available, type EtcdGuard, EtcdLog } from './partition.ts'

export type EtcdLogOptions = EtcdOptions & {
  /** The key prefix, which ends with a slash. */
  prefix: string
  /** Returns an additional condition for appends. It requires that leader keys are in the same etcd. */
  guard?: (partition: string) => EtcdGuard | undefined
  /** Reports whether a log was created before. Such a log is never created again. */
  made?: (partition: string) => Promise<boolean>
}

export class EtcdLogStore extends RemoteLogs<EtcdLog> implements LogStore {
  readonly #client: EtcdClient
  readonly #keys: LogKeys
  readonly #options: EtcdLogOptions
  readonly #watch: Promise<PrefixWatch>

  /** Errors: LogUnavailable. */
  static async open(options: EtcdLogOptions): Promise<EtcdLogStore> {
    const client = new EtcdClient(options)
    const keys = new LogKeys(options.prefix)
    try {
      const { found } = await available(listPrefix(rangeReader(client), keys.ends, true))
      const partitions = found.map(({ key }) => keys.partitionOf(key.toString()))
      const store = new EtcdLogStore(client, keys, options, partitions)
      await available(store.#watch)
      store.polling.start()
      return store
    } catch (error) {
      client.close()
      throw error
    }
  }

  private constructor(client: EtcdClient, keys: LogKeys, options: EtcdLogOptions, partitions: string[]) {
    super(systemClock, partitions)
    this.#client = client
    this.#keys = keys
    this.#options = options
    this.#watch = PrefixWatch.begin(client, keys.ends, changes => {
      for (const { key, entry } of changes) {
        const log = this.logs.get(keys.partitionOf(key))
        if (entry) log?.onEndChanged(entry.value.toString())
      }
    })
  }

  /** Errors: LogLost if the log was there before, and is gone; LogUnavailable. */
  async open(partition: string, base: Position, isRenewal = false): Promise<EtcdLog> {
    let log = this.logs.get(partition)
    if (!log) {
      await available(this.#ensureExists(partition, base, isRenewal))
      const guard = () => this.#options.guard?.(partition)
      log = this.add(partition, () => new EtcdLog(this.#client, this.#keys, partition, guard))
    }
    await log.refresh()
    return log
  }

  async drop(partition: string): Promise<void> {
    await this.forget(partition)
    const ranges = [{ key: this.#keys.end(partition) }, this.#keys.range(partition, 0)]
    const request = {
      compare: [],
      success: ranges.map(range => ({ request_delete_range: range })),
      failure: [],
    }
    await available(this.#client.repeat(member => member.kv.txn(request)))
  }

  space(): Promise<EtcdSpace | undefined> {
    return this.#client.space()
  }

  async close(): Promise<void> {
    this.polling.stop()
    ;(await this.#watch).stop()
    await this.closeLogs()
    this.#client.close()
  }

  async #ensureExists(partition: string, base: Position, isRenewal: boolean): Promise<void> {
    const key = this.#keys.end(partition)
    // This is read first, because another process may create and record the log during the lookup.
    const isMade = !isRenewal && (await this.#options.made?.(partition))
    const { kvs } = await this.#client.repeat(member => member.kv.range({ key }))
    if (kvs.length > 0) return
    if (isMade) throw new LogLost(`the log of partition ${partition} is gone from etcd`)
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
