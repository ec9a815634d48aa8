/**
 * The metadata port stores the state that all processes share. Keys are paths and values are JSON texts.
 *
 * INV-M1  A commit is atomic, and takes effect only if every guard holds.
 * INV-M2  The version of a key grows with every change, even across deletion and re-creation.
 * INV-M3  A watcher sees every key's latest state, and the changes of one key in order.
 * INV-M4  Keys bound to a lease are deleted when it ends.
 * INV-M5  Fenced metadata neither reads from nor writes to a store that lacks the fence's key.
 */
import type { Quorum } from '../../base/network/quorum.ts'
import type { EtcdSpace } from '../etcd/space.ts'

export type MetadataEntry = { key: string; value: string; version: number }

export type MetadataChange = { key: string; entry: MetadataEntry | undefined }

/** Version 0 requires the key to be absent. */
export type VersionGuard = { key: string; version: number }

export type Commit = {
  guards: VersionGuard[]
  puts?: { key: string; value: string; lease?: Lease }[]
  deletes?: string[]
}

export interface Lease {
  readonly id: string
  /** Aborted when the lease has run out or was revoked. */
  readonly lost: AbortSignal
  /**
   * Returns the local monotonic time until which no other process can see the lease as expired. Check this before
   * acting, because `lost` fires late in a process that was suspended.
   */
  validUntil(): number
  revoke(): Promise<void>
}

/** Ties a view of the metadata to the store that holds `key`. While `isClosed` is true, the view refuses that one too. */
export type Fence = {
  key: string
  isClosed(): boolean
  /** The view also refuses a store whose revision is below one that it has seen, such as a restored etcd snapshot. */
  refusesOlder?: boolean
}

export interface Metadata {
  get(key: string): Promise<MetadataEntry | undefined>
  /** Returns the entries in key order. */
  list(prefix: string): Promise<MetadataEntry[]>
  /**
   * Returns false, without a change, if a guard failed.
   * Errors: LeaseLost, without a change; MetadataUnavailable, after which the commit may still take effect.
   */
  commit(commit: Commit): Promise<boolean>
  /**
   * Calls `listener` with what is there now, then with every change. The promise resolves after the first call.
   * Returns a function that ends the watch. An adapter that can have a fence also passes `revision`, the version of the
   * latest commit that the listener knows about after the call. The empty prefix may leave out the keys under `FREQUENT`.
   */
  watch(prefix: string, listener: (changes: MetadataChange[], revision?: number) => void): Promise<() => void>
  /** Grants a lease and renews it until it is revoked or lost. */
  lease(): Promise<Lease>
  /** Reports how full etcd is, or undefined if it does not answer. Only the etcd adapter has this method. */
  space?(): Promise<EtcdSpace | undefined>
  /** Reports which members of etcd are up, also without a majority. Only the etcd adapter has this method. */
  quorum?(): Promise<Quorum | undefined>
  /**
   * Returns a view whose calls throw MetadataLost, and whose watches report nothing, while the fence does not hold.
   * Closing the view leaves this metadata open. Only the etcd adapter has this method, because only its store can be
   * replaced under a running process.
   */
  fenced?(fence: Fence): Metadata
  /** Erases what the store still holds of replaced and deleted entries. Only the local adapter has this method. */
  scrub?(): Promise<void>
  /** Whether the store is known to be empty or foreign. Only an `InstallationGuard` has this method. */
  isLost?(): boolean
  close(): Promise<void>
}

/** The metadata did not answer in time. Every method can throw this error. */
export class MetadataUnavailable extends Error {
  override name = 'MetadataUnavailable'
}

/** A commit tried to bind a key to an expired lease. */
export class LeaseLost extends Error {
  override name = 'LeaseLost'
}

/** The store has reached its quota. The message tells an administrator how to free space. */
export class MetadataFull extends MetadataUnavailable {
  override name = 'MetadataFull'
}

export const RESTORE_METADATA =
  'check --etcd and --prefix, or restore etcd with `tavola recover` (see docs/operate/disaster-recovery.md)'

/** The store answers, but it is empty, outdated or belongs to another installation. The call has changed nothing. */
export class MetadataLost extends MetadataUnavailable {
  override name = 'MetadataLost'

  constructor() {
    super(`etcd does not hold the metadata of this installation, so nothing is changed; ${RESTORE_METADATA}`)
  }
}
