/**
 * The object store port: named, immutable byte strings outside the data folder, for backups, archives, exports and imports.
 *
 * INV-O1  An object is there whole or not at all, whatever happens while it is put; a put that resolved is durable.
 * INV-O2  A list shows every object whose put resolved before the list began. Its order can differ every time.
 */

import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { compareStrings } from '../../data/model/compare.ts'

/**
 * `etag` changes when the object is replaced with other bytes. An entry with a `refusal` is not an object and must not be
 * read. Its size is 0, and the text says what it is instead.
 */
export type ObjectEntry = { name: string; size: number; etag?: string; refusal?: string }

/** Asks the store to encrypt an object with a key of its own KMS, or with its default key. */
export type BucketKey = { keyId: string | undefined }

/** Every method can throw BucketDenied. */
export interface ObjectStore {
  /** Whether `put` accepts a `BucketKey`. */
  readonly supportsKms?: boolean
  /**
   * Replaces what was there. Names are paths without empty, `.` and `..` parts. `repeated` is called if a request with an
   * unknown outcome was sent again, because the first one may still arrive after a later put. Errors: NameRefused.
   */
  put(name: string, bytes: Uint8Array, kms?: BucketKey, repeated?: () => void): Promise<void>
  /** Works like `put`, but a `StoreGuard` does not yet notice the object's loss. See services/backup/store/put-batch.ts. */
  putUnmarked?(name: string, bytes: Uint8Array): Promise<void>
  /** The object's bytes, in pieces. Errors: ObjectMissing, before the first piece. */
  get(name: string): AsyncIterable<Uint8Array>
  /**
   * Objects whose name begins with `prefix`, which may end anywhere in a name. See `listSorted` for an order. With
   * `withRefused`, a folder also lists its links and special files, and a link that the prefix leads through.
   */
  list(prefix: string, withRefused?: boolean): AsyncIterable<ObjectEntry>
  /** Deleting a missing object succeeds. */
  delete(name: string): Promise<void>
}

/** Opens the buckets that export and import requests name. */
export interface Buckets {
  /** Undefined if there is no such bucket. If S3 knows another `owner`, it denies each request. Errors: BucketDenied. */
  open(bucket: string, owner?: string): Promise<ObjectStore | undefined>
}

export class ObjectMissing extends Error {
  override name = 'ObjectMissing'
}

/** The store cannot represent an object name. */
export class NameRefused extends Error {
  override name = 'NameRefused'
}

/**
 * The store refuses a request. That usually needs an administrator, but a store can also refuse valid keys for a few
 * minutes.
 */
export class BucketDenied extends Error {
  override name = 'BucketDenied'
}

export class BucketMissing extends BucketDenied {
  override name = 'BucketMissing'
}

/** The backup store lacks objects that were written to it. `code` names that loss for `--accept-backup-store`. */
export class StoreOutdated extends Error {
  override name = 'StoreOutdated'
  readonly code: string

  constructor(code: string) {
    super('The backup store is empty or an older copy. `tavola status` shows the next step.')
    this.code = code
  }
}

/** A backup store that throws StoreOutdated while it is not the one that the metadata describes. */
export interface StoreGuard extends ObjectStore {
  readonly unguarded: ObjectStore
  /** The result of this process's last check. */
  readonly isOutdated: boolean
  /** Errors: StoreOutdated; those of the store and the metadata. */
  check(): Promise<void>
  /** Begins to guard a store that has objects, but no mark yet. */
  markIfNeeded(): Promise<void>
  /** Makes the present store the right one, if `code` names the current loss. */
  accept(code: string): Promise<void>
}

export const NO_STORE_MESSAGE =
  'No backup store is configured. Start the servers with --backup-store (chart value backups.store).'

/** Stands in for the backup store of a server that has none. It is empty and refuses reads and writes. */
export const NO_STORE: ObjectStore = {
  put: () => Promise.reject(new BucketDenied(NO_STORE_MESSAGE)),
  get() {
    throw new BucketDenied(NO_STORE_MESSAGE)
  },
  async *list() {},
  async delete() {},
}

/** Errors: BucketMissing, BucketDenied. */
export async function openExisting(buckets: Buckets, bucket: string, owner?: string): Promise<ObjectStore> {
  const objects = await buckets.open(bucket, owner)
  if (!objects) throw new BucketMissing('The specified bucket does not exist')
  return objects
}

/** Reads a small object into one buffer. Errors: ObjectMissing. */
export async function getWhole(objects: ObjectStore, name: string): Promise<Buffer> {
  const pieces: Uint8Array[] = []
  for await (const piece of objects.get(name)) pieces.push(piece)
  return Buffer.concat(pieces)
}

export function getIfPresent(objects: ObjectStore, name: string): Promise<Buffer | undefined> {
  return getWhole(objects, name).catch(error => (error instanceof ObjectMissing ? undefined : Promise.reject(error)))
}

const DELETES_AT_ONCE = 16
const LISTED_DELETES = 1000

/** Deletes the objects under a prefix, or those of them that `isDeleted` selects. */
export async function deleteAll(
  objects: ObjectStore,
  prefix: string,
  isDeleted = (_name: string) => true,
): Promise<void> {
  const names: string[] = []
  const deleteListed = () => forEachAtOnce(names.splice(0), DELETES_AT_ONCE, name => objects.delete(name))
  for await (const { name } of objects.list(prefix))
    if (isDeleted(name) && names.push(name) >= LISTED_DELETES) await deleteListed()
  await deleteListed()
}

/** Reports whether a name is safe to use as a relative path. */
export function isPlainName(name: string): boolean {
  return !name.includes('\0') && name.split('/').every(part => part !== '' && part !== '.' && part !== '..')
}

/** Returns the objects under a prefix that `isWanted` selects, in the order of their names' UTF-8 bytes. */
export async function listSorted(
  objects: ObjectStore,
  prefix: string,
  isWanted = (_entry: ObjectEntry) => true,
  withRefused = false,
): Promise<ObjectEntry[]> {
  const entries: ObjectEntry[] = []
  // The entry is cloned, because a name that is a slice of the listing's page would keep the whole page in memory.
  for await (const entry of objects.list(prefix, withRefused)) if (isWanted(entry)) entries.push(structuredClone(entry))
  return entries.sort(byName)
}

export function byName(a: ObjectEntry, b: ObjectEntry): number {
  return compareStrings(a.name, b.name)
}

export function commonPrefix(a: string, b: string): string {
  let length = 0
  while (length < a.length && a[length] === b[length]) length += 1
  return a.slice(0, length)
}
