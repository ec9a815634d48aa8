/**
 * A watch that always reaches the latest state. Whenever its stream ends, it lists the prefix again and reports the
 * differences. This covers compaction, lost connections and lagging members alike.
 */

import type { Etcd3, IKeyValue, IWatchResponse } from 'etcd3'
import { retryUntilAborted } from '../../base/async/retry.ts'
import { sleep, systemClock } from '../../base/clock.ts'
import { type EtcdClient, EtcdUnavailable } from './client.ts'
import { listPrefix, prefixEnd, type ReadRange, rangeReader } from './range.ts'

/** Without `entry`, the key is gone. */
export type KeyChange = { key: string; entry: IKeyValue | undefined }

/** `revision` is that of the listing, or of the last change. */
type Listener = (changes: KeyChange[], revision: number) => void

/** Keeps a watch from reporting the keys of another store. Both functions reject if the store is not the expected one. */
export type WatchFence = { read: ReadRange; verify(): Promise<void> }

const RETRY_MS = 100
/** A store that answers but is not the expected one is asked less often. */
const FENCED_RETRY_MS = 1000

type Stream = Awaited<ReturnType<Etcd3['watchClient']['watch']>>

export class PrefixWatch {
  readonly #client: EtcdClient
  readonly #prefix: string
  readonly #end: Buffer
  readonly #listener: Listener
  readonly #fence: WatchFence | undefined
  /** The last reported revision of each key. */
  readonly #revisions = new Map<string, string>()
  readonly #stop = new AbortController()
  /** All changes up to this revision have been reported. */
  #seen = 0

  /**
   * Calls `listener` with the current keys, then with every change, in order per key. Resolves after the first call.
   * The keys from `end` on are left out. Errors: EtcdUnavailable.
   */
  static async begin(
    client: EtcdClient,
    prefix: string,
    listener: Listener,
    fence?: WatchFence,
    end = prefixEnd(prefix),
  ): Promise<PrefixWatch> {
    const watch = new PrefixWatch(client, prefix, end, listener, fence)
    await watch.#list(true)
    void watch.#follow()
    return watch
  }

  private constructor(client: EtcdClient, prefix: string, end: Buffer, listener: Listener, fence?: WatchFence) {
    this.#fence = fence
    this.#client = client
    this.#prefix = prefix
    this.#end = end
    this.#listener = listener
  }

  stop(): void {
    this.#stop.abort()
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      // However the stream ends, the listing below delivers the changes that it has missed.
      await this.#stream().catch(() => {})
      let waitMs = RETRY_MS
      const onError = (error: Error) => (waitMs = error instanceof EtcdUnavailable ? RETRY_MS : FENCED_RETRY_MS)
      await sleep(systemClock, waitMs)
      await retryUntilAborted(systemClock, { pauseMs: () => waitMs, signal, onError }, () => this.#list(false))
    }
  }

  async #list(isFirst: boolean): Promise<void> {
    const read = this.#fence?.read ?? rangeReader(this.#client)
    const { found, revision } = await listPrefix(read, this.#prefix, false, this.#end)
    const changes = found
      .map(entry => ({ key: entry.key.toString(), entry }))
      .filter(({ key, entry }) => this.#revisions.get(key) !== entry.mod_revision)
    const present = new Set(found.map(entry => entry.key.toString()))
    const gone = [...this.#revisions.keys()].filter(key => !present.has(key))
    this.#seen = revision
    this.#notify([...changes, ...gone.map(key => ({ key, entry: undefined }))], revision, isFirst)
  }

  #notify(changes: KeyChange[], revision: number, isFirst = false): void {
    if (this.#stop.signal.aborted) return
    for (const { key, entry } of changes) {
      if (entry) this.#revisions.set(key, entry.mod_revision)
      else this.#revisions.delete(key)
    }
    if (isFirst || changes.length > 0) this.#listener(changes, revision)
  }

  /** Follows one stream, and rejects when it ends or stalls. */
  async #stream(): Promise<never> {
    const { member } = this.#client
    const stream = await member.watchClient.watch()
    let stop = () => {}
    let hasEnded = false
    try {
      return await new Promise<never>((_, reject) => {
        const ends = [
          this.#client.onMove(() => reject(new Error('another member'))),
          this.#detectStall(stream, () => {
            reject(new Error('it lags behind'))
            this.#client.moveFrom(member)
          }),
        ]
        const stopped = () => reject(new Error('stopped'))
        this.#stop.signal.addEventListener('abort', stopped)
        stop = () => {
          for (const end of ends) end()
          this.#stop.signal.removeEventListener('abort', stopped)
        }
        stream.on('error', reject)
        stream.on('end', () => reject(new Error('ended')))
        const end = (error: Error) => {
          hasEnded = true
          reject(error)
        }
        let handled = Promise.resolve()
        stream.on('data', response => {
          if (response.canceled) return reject(new Error(response.cancel_reason))
          // The check begins at once, so that the checks of several responses overlap.
          const verified = needsFence(response) && this.#fence?.verify().catch(end)
          handled = handled.then(async () => {
            if (verified) await verified
            // After its end, a new listing may already have reported later states.
            if (!hasEnded) this.#onResponse(response)
          })
        })
        const range = { key: Buffer.from(this.#prefix), range_end: this.#end }
        stream.write({ create_request: { ...range, start_revision: this.#seen + 1 } })
        if (this.#stop.signal.aborted) stopped()
      })
    } finally {
      hasEnded = true
      stop()
      stream.end()
      stream.cancel()
    }
  }

  #onResponse(response: IWatchResponse): void {
    const changes = response.events.map(event => ({
      key: event.kv.key.toString(),
      entry: isDeletion(event) ? undefined : event.kv,
    }))
    // The creation response has the member's revision, although no events up to it have been delivered.
    if (!response.created) this.#seen = Math.max(this.#seen, Number(response.header.revision))
    this.#notify(changes, Number(response.events.at(-1)?.kv.mod_revision))
  }

  /**
   * Calls `lags` if the stream has not reached the revision of the previous check. A stalled stream raises no error, so
   * the revision comes from a separate request. Returns a cancel function.
   */
  #detectStall(stream: Stream, lags: () => void): () => void {
    let target = 0
    return this.#client.revisions.subscribe(this.#prefix, revision => {
      if (this.#seen < target) return lags()
      target = revision
      if (this.#seen < target) stream.write({ progress_request: {} })
    })
  }
}

/** A new stream may have reached another store, and a deletion may be part of one that emptied the store. */
function needsFence({ created, events }: IWatchResponse): boolean {
  return created || events.some(isDeletion)
}

function isDeletion({ type }: IWatchResponse['events'][number]): boolean {
  return String(type).toUpperCase() === 'DELETE'
}
