/** Stores metadata in etcd. A key's version is its modification revision, so INV-M2 also holds across deletions. */

import {
  EtcdLeaseInvalidError,
  type ICompare,
  type IKeyValue,
  type IRangeRequest,
  type IRangeResponse,
  type ITxnRequest,
} from 'etcd3'
import { retry } from '../../../base/async/retry.ts'
import { SingleFlight } from '../../../base/async/single-flight.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Quorum } from '../../../base/network/quorum.ts'
import { EtcdClient, EtcdFull, type EtcdOptions, EtcdUnavailable } from '../../etcd/client.ts'
import { listPrefix, type ReadRange, rangeReader } from '../../etcd/range.ts'
import type { EtcdSpace } from '../../etcd/space.ts'
import { type KeyChange, PrefixWatch } from '../../etcd/watch.ts'
import { FREQUENT } from '../keys.ts'
import {
  type Commit,
  type Fence,
  LeaseLost,
  type Metadata,
  type MetadataChange,
  type MetadataEntry,
  MetadataFull,
  MetadataLost,
  MetadataUnavailable,
} from '../metadata.ts'
import { EtcdLease } from './lease.ts'
import { Standby } from './standby.ts'

export type EtcdMetadataOptions = EtcdOptions & {
  /** The key prefix, which ends with a slash. It lets several clusters share one etcd. */
  prefix: string
  /** How long a lease outlives its last renewal. */
  leaseSeconds: number
  /** Whether the process leads partitions. It then gets no lease before the standby thread is ready to renew leases. */
  leads?: boolean
  clock: Clock
}

const COMMIT_RETRY_LIMIT_MS = 8000
const RETRY_MS = 50

export class EtcdMetadata implements Metadata {
  readonly #options: EtcdMetadataOptions
  readonly #client: EtcdClient
  readonly #standby: Standby
  readonly #prefix: string
  readonly #clock: Clock
  readonly #fence: Fence | undefined
  readonly #read: ReadRange
  readonly #watches = new Set<PrefixWatch>()
  readonly #leases = new Set<EtcdLease>()
  /** Many watches see the same deletions, and each must verify the fence afterwards. */
  readonly #fenceChecks = new SingleFlight(() => this.#verifyFence())
  /** The highest revision that etcd has answered with. */
  #revision = 0

  /** Only `fenced` passes `view`. */
  constructor(options: EtcdMetadataOptions, view?: { client: EtcdClient; standby: Standby; fence: Fence }) {
    this.#options = options
    this.#client = view?.client ?? new EtcdClient(options)
    this.#standby = view?.standby ?? new Standby(options, options.clock)
    this.#prefix = options.prefix
    this.#clock = options.clock
    this.#fence = view?.fence
    this.#read = view ? request => this.#readFenced(request) : rangeReader(this.#client)
  }

  fenced(fence: Fence): Metadata {
    return new EtcdMetadata(this.#options, { client: this.#client, standby: this.#standby, fence })
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    const { kvs } = await available(this.#read({ key: this.#keyOf(key) }))
    return kvs[0] && this.#entryOf(kvs[0])
  }

  async list(prefix: string): Promise<MetadataEntry[]> {
    const { found } = await available(listPrefix(this.#read, this.#prefix + prefix))
    return found.map(entry => this.#entryOf(entry))
  }

  async commit(commit: Commit): Promise<boolean> {
    if (commit.puts?.some(({ lease }) => lease?.lost.aborted)) throw new LeaseLost('the lease is over')
    const request = this.#requestOf(commit)
    // A commit that may have taken effect is not retried: its guards would fail, and it would report no change.
    const retryIf = (error: Error) => error instanceof EtcdUnavailable && error.unsent
    const policy = { pauseMs: RETRY_MS, limitMs: COMMIT_RETRY_LIMIT_MS, retryIf }
    const send = () => this.#client.once(member => member.kv.txn(request))
    const known = this.#revision
    const { succeeded, header, responses } = await retry(this.#clock, policy, send).catch(error => {
      if (error instanceof EtcdLeaseInvalidError) throw new LeaseLost(error.message)
      throw error instanceof EtcdUnavailable ? toPortError(error) : error
    })
    if (!succeeded && this.#fence && responses[0]!.response_range.kvs.length === 0) throw new MetadataLost()
    this.#checkRevision(Number(header.revision), known)
    return succeeded
  }

  async watch(prefix: string, listener: (changes: MetadataChange[], revision: number) => void): Promise<() => void> {
    const onChanges = (changes: KeyChange[], revision: number) => {
      this.#revision = Math.max(this.#revision, revision)
      listener(
        changes.map(({ key, entry }) => ({
          key: key.slice(this.#prefix.length),
          entry: entry && this.#entryOf(entry),
        })),
        revision,
      )
    }
    const fence = this.#fence && { read: this.#read, verify: () => this.#fenceChecks.run() }
    const end = prefix === '' ? this.#keyOf(FREQUENT) : undefined
    const watch = await available(PrefixWatch.begin(this.#client, this.#prefix + prefix, onChanges, fence, end))
    this.#watches.add(watch)
    return () => {
      watch.stop()
      this.#watches.delete(watch)
    }
  }

  async lease(): Promise<EtcdLease> {
    if (this.#options.leads) await this.#standby.start()
    await this.#verifyFence()
    const deps = { client: this.#client, clock: this.#clock, standby: this.#standby }
    const lease = await available(EtcdLease.grant(deps, this.#options.leaseSeconds))
    this.#leases.add(lease)
    lease.lost.addEventListener('abort', () => this.#leases.delete(lease))
    return lease
  }

  space(): Promise<EtcdSpace | undefined> {
    return this.#client.space()
  }

  quorum(): Promise<Quorum> {
    return this.#client.quorum()
  }

  /** Revokes the leases if etcd is reachable, and closes the client. */
  async close(): Promise<void> {
    for (const watch of this.#watches) watch.stop()
    await Promise.allSettled([...this.#leases].map(lease => lease.revoke()))
    if (this.#fence) return
    this.#standby.close()
    this.#client.close()
  }

  async #verifyFence(): Promise<void> {
    if (this.#fence) await this.get(this.#fence.key)
  }

  /** INV-M5  The fence is compared in the same transaction as the read. */
  async #readFenced(request: IRangeRequest): Promise<IRangeResponse> {
    const txn = { compare: this.#fenceConditions(), success: [{ request_range: request }], failure: [] }
    const known = this.#revision
    const { succeeded, header, responses } = await this.#client.repeat(member => member.kv.txn(txn))
    if (!succeeded) throw new MetadataLost()
    this.#checkRevision(Number(header.revision), known)
    return { ...responses[0]!.response_range, header }
  }

  /**
   * Requests are linearizable, so a revision below the one that was `known` before the request can come only from a
   * restored etcd snapshot.
   */
  #checkRevision(revision: number, known: number): void {
    if (revision < known && this.#fence?.refusesOlder) throw new MetadataLost()
    this.#revision = Math.max(this.#revision, revision)
  }

  /** Errors: MetadataLost, if the fence is closed. */
  #fenceConditions(): ICompare[] {
    if (!this.#fence) return []
    if (this.#fence.isClosed()) throw new MetadataLost()
    return [{ key: this.#keyOf(this.#fence.key), target: 'Mod', result: 'Greater', mod_revision: 0 }]
  }

  #requestOf({ guards, puts = [], deletes = [] }: Commit): ITxnRequest {
    const versions = guards.map(
      ({ key, version }): ICompare => ({
        key: this.#keyOf(key),
        target: 'Mod',
        result: 'Equal',
        mod_revision: version,
      }),
    )
    return {
      compare: [...versions, ...this.#fenceConditions()],
      success: [
        ...puts.map(({ key, value, lease }) => ({
          request_put: { key: this.#keyOf(key), value: Buffer.from(value), lease: lease?.id ?? 0 },
        })),
        ...deletes.map(key => ({ request_delete_range: { key: this.#keyOf(key) } })),
      ],
      // This tells a broken fence from a failed guard.
      failure: this.#fence ? [{ request_range: { key: this.#keyOf(this.#fence.key) } }] : [],
    }
  }

  #keyOf(key: string): Buffer {
    return Buffer.from(this.#prefix + key)
  }

  #entryOf({ key, value, mod_revision }: IKeyValue): MetadataEntry {
    return { key: key.toString().slice(this.#prefix.length), value: value.toString(), version: Number(mod_revision) }
  }
}

/** Converts the client's errors to those of the metadata port. */
function available<T>(answer: Promise<T>): Promise<T> {
  return answer.catch(error => Promise.reject(error instanceof EtcdUnavailable ? toPortError(error) : error))
}

function toPortError(error: EtcdUnavailable): MetadataUnavailable {
  return error instanceof EtcdFull ? new MetadataFull(error.message) : new MetadataUnavailable(error.message)
}
