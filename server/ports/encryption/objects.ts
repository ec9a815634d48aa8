/**
 * Encrypts the objects of backups and archives. Callers see the plaintext, so their checksums stay valid when an object
 * is encrypted again in place. A stored object is a line of JSON with the wrapped keys, followed by the ciphertext.
 */
import type { Signal } from '../../base/async/signal.ts'
import { getWhole, type ObjectEntry, ObjectMissing, type ObjectStore } from '../objects/objects.ts'
import { listAfter } from '../objects/ordered-listing.ts'
import { keyIdOf } from './data-key.ts'
import { KeyRefused, NotAuthentic } from './errors.ts'
import type { Keyring } from './keyring.ts'
import type { WrappedKeys } from './records.ts'
import type { TableKeys } from './table-keys.ts'

const MAGIC = '{"tavolaEncrypted":1,'
/** The folders are listed in the order of their names, because a later call continues after a name. */
const FOLDERS = ['archives', 'backups']
/** An archive has many small objects. One at a time, the store's latency would decide how long a rotation takes. */
const OBJECTS_AT_ONCE = 128
/** The objects in progress are held in memory, so no further object begins once they have this size together. */
const BYTES_AT_ONCE = 16 * 1024 * 1024

export class EncryptedObjects implements ObjectStore {
  readonly #store: ObjectStore
  readonly #keys: TableKeys
  /** The last queued change of each object, so that `reencrypt` cannot undo a concurrent put or delete. */
  readonly #changes = new Map<string, Promise<unknown>>()

  constructor(store: ObjectStore, keys: TableKeys) {
    this.#store = store
    this.#keys = keys
  }

  /** Errors: KeyUnavailable. */
  async keyring(tableId: string, copy?: WrappedKeys): Promise<Keyring> {
    const inaccessible = this.#keys.records.get(tableId)?.inaccessible
    if (inaccessible) throw new KeyRefused(inaccessible.reason)
    return this.#keys.keyring(tableId, copy)
  }

  put(name: string, bytes: Uint8Array): Promise<void> {
    return this.#inTurn(name, async () => this.#store.put(name, await this.#encrypt(name, bytes)))
  }

  putUnmarked(name: string, bytes: Uint8Array): Promise<void> {
    return this.#inTurn(name, async () => {
      const stored = await this.#encrypt(name, bytes)
      await (this.#store.putUnmarked?.(name, stored) ?? this.#store.put(name, stored))
    })
  }

  /** Errors: ObjectMissing; NotAuthentic; KeyUnavailable. */
  async *get(name: string): AsyncIterable<Uint8Array> {
    yield await this.#decrypt(name, await getWhole(this.#store, name))
  }

  /** The sizes are those of the stored objects, which are larger when they are encrypted. */
  list(prefix: string): AsyncIterable<ObjectEntry> {
    return this.#store.list(prefix)
  }

  delete(name: string): Promise<void> {
    return this.#inTurn(name, () => this.#store.delete(name))
  }

  /**
   * Rewrites a table's objects that do not use the key `keyId`. It yields each object when it and all earlier objects
   * are done, so a later call can continue `after` its name. Errors: Aborted; KeyUnavailable; those of the store.
   */
  async *reencrypt(tableId: string, keyId: number, signal: Signal, after?: string): AsyncIterable<ObjectEntry> {
    // Puts that began before the rotation must be in the list.
    await Promise.allSettled(this.#changes.values())
    const running: Promise<ObjectEntry>[] = []
    let bytes = 0
    try {
      for (const folder of FOLDERS)
        for await (const entry of listAfter(this.#store, `${folder}/${tableId}/`, after)) {
          running.push(this.#inTurn(entry.name, () => this.#rewrite(entry.name, keyId, signal)).then(() => entry))
          // The error is not lost: it is thrown below, when this object is the oldest in progress.
          running.at(-1)!.catch(() => {})
          bytes += entry.size
          while (running.length >= OBJECTS_AT_ONCE || bytes >= BYTES_AT_ONCE) {
            const done = await running.shift()!
            bytes -= done.size
            yield done
          }
        }
      yield* running
    } finally {
      await Promise.allSettled(running)
    }
  }

  async #rewrite(name: string, keyId: number, signal: Signal): Promise<void> {
    try {
      const stored = await getWhole(this.#store, name)
      if (parse(stored)?.keys.keyId === keyId) return
      const rewritten = await this.#encrypt(name, await this.#decrypt(name, stored))
      signal.throwIfAborted()
      await this.#store.put(name, rewritten)
    } catch (error) {
      // A damaged object is left as it is, and is reported when a restore needs it.
      if (!(error instanceof ObjectMissing || error instanceof NotAuthentic)) throw error
    }
  }

  async #encrypt(name: string, bytes: Uint8Array): Promise<Uint8Array> {
    const keyring = await this.keyring(tableIdOf(name))
    if (!keyring.wrapped) return bytes
    const header = `${MAGIC}"keys":${JSON.stringify(keyring.wrapped)}}\n`
    return Buffer.concat([Buffer.from(header), keyring.encrypt(bytes, name)])
  }

  async #decrypt(name: string, stored: Buffer): Promise<Buffer> {
    const parsed = parse(stored)
    return parsed ? (await this.keyring(tableIdOf(name), parsed.keys)).decrypt(parsed.ciphertext, name) : stored
  }

  async #inTurn(name: string, change: () => Promise<void>): Promise<void> {
    const done = Promise.resolve(this.#changes.get(name)).then(change, change)
    this.#changes.set(name, done)
    await done.finally(() => this.#changes.get(name) === done && this.#changes.delete(name))
  }
}

/** Object names begin with one of FOLDERS and the table's id (services/backup/records.ts). */
function tableIdOf(name: string): string {
  return name.split('/')[1]!
}

/** Returns undefined for an object in clear text. Errors: NotAuthentic. */
function parse(stored: Buffer): { keys: WrappedKeys; ciphertext: Buffer } | undefined {
  if (stored.toString('latin1', 0, MAGIC.length) !== MAGIC) return undefined
  const end = stored.indexOf('\n')
  const ciphertext = stored.subarray(end + 1)
  try {
    const { keys } = JSON.parse(stored.toString('utf8', 0, end)) as { keys: WrappedKeys }
    if (keys.keyId === keyIdOf(ciphertext)) return { keys, ciphertext }
  } catch {
    // A malformed header is reported like one that does not match.
  }
  throw new NotAuthentic()
}
