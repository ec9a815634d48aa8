/**
 * A process's access to the keys of all tables. It also exists without a provider, so that a process without a key
 * refuses encrypted tables instead of writing their data in clear text.
 */

import { Periodic } from '../../base/async/periodic.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { TABLE_KEYS } from '../metadata/keys.ts'
import type { Metadata } from '../metadata/metadata.ts'
import { WatchedMap } from '../metadata/watched-map.ts'
import type { DataKey } from './data-key.ts'
import { KeyRefused } from './errors.ts'
import { Keyring } from './keyring.ts'
import type { KeyProvider } from './provider.ts'
import type { KeyRecord, WrappedKeys } from './records.ts'
import { KeyWrapper } from './wrapping.ts'

export type EncryptionSettings = {
  /** The first provider wraps new keys. Without any, encryption is off. */
  providers: KeyProvider[]
  /** The limit of background encryption in each process. */
  bytesPerSecond: number
  /** The interval at which the controller asks the provider about each key. */
  checkMs: number
  /** The age at which data keys are replaced. */
  rotateMs?: number
  /** NATS keeps published changes this long, and they may need the keys of a deleted table. */
  changesMs?: number
  /** Keys that consumers of published changes and exports also have. The first one encrypts. */
  outputKeys?: DataKey[]
}

export type TableKeysDeps = { metadata: Metadata; clock: Clock; logger: Logger }

/** `version` is that of the metadata entry. */
export type StoredKeys = { record: KeyRecord; version: number }

const RETRY_MS = 2000

export class TableKeys {
  readonly settings: EncryptionSettings
  readonly wrapper: KeyWrapper
  /** The cached records by table id. */
  readonly records = new WatchedMap<KeyRecord>(TABLE_KEYS)
  readonly #deps: TableKeysDeps
  readonly #keyrings = new Map<string, { keyring: Keyring; loading: SingleFlight<void> }>()
  /** The tables whose keyring may lack the newest key. */
  readonly #unchecked = new Set<string>()
  readonly #refresh: Periodic

  constructor(deps: TableKeysDeps, settings: EncryptionSettings) {
    this.#deps = deps
    this.settings = settings
    this.wrapper = new KeyWrapper(settings.providers)
    this.#refresh = new Periodic(deps.clock, RETRY_MS, () => this.#loadRotated())
  }

  get isEnabled(): boolean {
    return this.settings.providers.length > 0
  }

  async start(): Promise<void> {
    if (this.isEnabled) this.#refresh.start()
    await this.records.start(this.#deps.metadata, changes => {
      for (const { name, value } of changes) {
        if (!value) this.#keyrings.delete(name)
        else if (this.#keyrings.has(name)) this.#unchecked.add(name)
      }
      this.#refresh.runAfter(0)
    })
  }

  stop(): void {
    this.#refresh.stop()
    this.records.stop()
  }

  /**
   * Returns a table's current keyring, which follows later rotations. It includes the keys of `copy`, which come from
   * the file or object that the caller wants to read. Errors: KeyUnavailable; MetadataUnavailable.
   */
  async keyring(tableId: string, copy?: WrappedKeys): Promise<Keyring> {
    const { keyring, loading } = this.#keyrings.get(tableId) ?? this.#addKeyring(tableId)
    await loading.run()
    while (copy && !keyring.has(copy.keyId)) {
      await this.#recover(tableId, copy)
      await loading.run()
    }
    return keyring
  }

  /** Works like `keyring`, but reads no record if a known keyring has the key. It refuses an inaccessible table. */
  async keyringWith(tableId: string, keyId: number | undefined): Promise<Keyring> {
    const inaccessible = this.records.get(tableId)?.inaccessible
    if (inaccessible) throw new KeyRefused(inaccessible.reason)
    const known = this.known(tableId)
    return keyId !== undefined && known?.has(keyId) ? known : this.keyring(tableId)
  }

  /** Returns a table's keyring as far as it is loaded. */
  known(tableId: string): Keyring | undefined {
    return this.#keyrings.get(tableId)?.keyring
  }

  /** Loads a table's keyring in the background, so that no request depends on the provider or the metadata for it. */
  preload(tableId: string): void {
    if (!this.isEnabled || this.#keyrings.has(tableId)) return
    this.#addKeyring(tableId)
    this.#refresh.runAfter(0)
  }

  /** Reads a record without the cache. */
  async read(tableId: string): Promise<StoredKeys | undefined> {
    const entry = await this.#deps.metadata.get(TABLE_KEYS + tableId)
    return entry && { record: JSON.parse(entry.value) as KeyRecord, version: entry.version }
  }

  /** Stores or deletes a record, and returns false if it has changed since `before` was read. */
  write(tableId: string, before: StoredKeys | undefined, record: KeyRecord | undefined): Promise<boolean> {
    const key = TABLE_KEYS + tableId
    const change = record ? { puts: [{ key, value: JSON.stringify(record) }] } : { deletes: [key] }
    return this.#deps.metadata.commit({ guards: [{ key, version: before?.version ?? 0 }], ...change })
  }

  /**
   * Gives a table its first or next data key. The record also keeps the keys `added`. Returns false as `write` does.
   * Errors: KeyUnavailable.
   */
  async rotate(
    tableId: string,
    before: StoredKeys | undefined,
    fields: Pick<KeyRecord, 'requestedKey' | 'requestedAt' | 'isComplete'>,
    added: DataKey[] = [],
  ): Promise<boolean> {
    const master = await this.wrapper.describe(fields.requestedKey)
    const earlier = before ? await this.wrapper.unwrap(tableId, before.record.keys) : []
    const keys = await this.wrapper.addKey(tableId, master, [...earlier, ...added])
    return this.write(tableId, before, { keys, ...fields, rotatedAt: this.#deps.clock.now() })
  }

  #addKeyring(tableId: string): { keyring: Keyring; loading: SingleFlight<void> } {
    const keyring = new Keyring()
    const loading = new SingleFlight(async () => {
      const keys = (await this.read(tableId))?.record.keys
      if (keys && keys.keyId !== keyring.wrapped?.keyId) keyring.update(keys, await this.wrapper.unwrap(tableId, keys))
    })
    if (this.isEnabled) {
      this.#keyrings.set(tableId, { keyring, loading })
      this.#unchecked.add(tableId)
    }
    return { keyring, loading }
  }

  /** Puts back keys that the metadata lacks because it was restored from an older etcd snapshot. */
  async #recover(tableId: string, copy: WrappedKeys): Promise<void> {
    const recovered = await this.wrapper.unwrap(tableId, copy)
    const before = await this.read(tableId)
    const { requestedKey, requestedAt } = before?.record ?? {}
    if (await this.rotate(tableId, before, { requestedKey, requestedAt, isComplete: false }, recovered))
      this.#deps.logger.warn({ tableId }, "the metadata lacked a table's data keys; they were recovered from its data")
  }

  async #loadRotated(): Promise<void> {
    for (const tableId of this.#unchecked) {
      const own = this.#keyrings.get(tableId)
      const record = this.records.get(tableId)
      if (!own || !record || record.inaccessible || record.keys.keyId === own.keyring.wrapped?.keyId) {
        this.#unchecked.delete(tableId)
        continue
      }
      try {
        await own.loading.run()
      } catch (error) {
        this.#deps.logger.warn({ err: error, tableId }, "a table's key is unavailable; retrying")
        if (error instanceof KeyRefused) continue
        // An outage probably affects the other tables too. The next round begins with them.
        this.#unchecked.delete(tableId)
        this.#unchecked.add(tableId)
        return
      }
    }
  }
}
