/**
 * A view of the metadata that encrypts the records with secrets, and decrypts them. Its users see only clear text.
 *
 * Every write of a secret is guarded by the record of the keys, so none lands in clear text or with an earlier key once
 * a key is active. A read of a record that cannot be decrypted fails, so nothing is derived from it or written over it.
 * A watch leaves such a record out, and reports it when its key has arrived.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { NoKeyConfigured } from '../../../ports/encryption/errors.ts'
import {
  isCiphertext,
  isSecret,
  keyIdOfSecret,
  SECRET_PREFIXES,
  SecretKeys,
  type SecretKeysRecord,
} from '../../../ports/encryption/secrets.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { KeyWrapper } from '../../../ports/encryption/wrapping.ts'
import type { EtcdSpace } from '../../../ports/etcd/space.ts'
import { SECRET_KEYS } from '../../../ports/metadata/keys.ts'
import type { Commit, Lease, Metadata, MetadataChange, MetadataEntry } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import { type Reader, readReaders } from './readers.ts'

export type SecretMetadataDeps = {
  metadata: Metadata
  /** Without it, the process has no key provider. */
  encryption?: Pick<TableKeys, 'isEnabled' | 'wrapper'>
  clock: Clock
  logger: Logger
}

/** `version` is that of the metadata entry, and 0 without a record. */
export type StoredSecretKeys = { record: SecretKeysRecord | undefined; version: number }

type Listener = (changes: MetadataChange[], revision?: number) => void
/** `withheld` has the entries that the listener has not seen, because their key is missing. */
type Watch = { listener: Listener; withheld: Map<string, MetadataEntry>; revision?: number }

const RETRY_MS = 2000

/** Its reads and commits can also throw KeyUnavailable, and its reads NotAuthentic. */
export class SecretMetadata implements Metadata {
  readonly keys: SecretKeys
  readonly #deps: Required<SecretMetadataDeps>
  readonly #source: Metadata
  readonly #records = new WatchedMap<SecretKeysRecord>(SECRET_KEYS)
  readonly #watches = new Set<Watch>()
  readonly #following: Periodic
  #reader: Reader | undefined
  #announced: ReturnType<Reader>
  #isFailing = false

  constructor(deps: SecretMetadataDeps) {
    const { encryption = { isEnabled: false, wrapper: new KeyWrapper([]) } } = deps
    this.#deps = { ...deps, encryption }
    this.#source = deps.metadata
    this.keys = new SecretKeys(encryption.wrapper)
    this.#following = new Periodic(deps.clock, RETRY_MS, () => this.#follow())
  }

  /** Loads the keys if any secret needs them. Errors: KeyUnavailable; MetadataUnavailable. */
  async load(): Promise<void> {
    const { record } = await this.readKeys()
    if (record && (await this.#listSecrets()).some(({ value }) => isCiphertext(value))) await this.keys.load(record)
  }

  /** Loads each new key as soon as it exists, and announces it. Errors: MetadataUnavailable. */
  async start(reader: Reader): Promise<void> {
    if (!this.#deps.encryption.isEnabled) return
    this.#reader = reader
    await this.#records.start(this.#source, () => this.#following.runAfter(0))
    await this.#follow()
    this.#following.start()
  }

  stop(): void {
    this.#reader = undefined
    this.#following.stop()
    this.#records.stop()
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    const entry = await this.#source.get(key)
    return entry && (await this.#decrypted([entry]))[0]
  }

  async list(prefix: string): Promise<MetadataEntry[]> {
    return this.#decrypted(await this.#source.list(prefix))
  }

  async commit(commit: Commit): Promise<boolean> {
    if (!commit.puts?.some(({ key }) => isSecret(key))) return this.#source.commit(commit)
    while (true) {
      const { keyId, version } = await this.activeKey()
      const puts = commit.puts.map(put =>
        keyId !== undefined && isSecret(put.key)
          ? { ...put, value: this.keys.encrypt(put.key, put.value, keyId) }
          : put,
      )
      const guards = [...commit.guards, { key: SECRET_KEYS, version }]
      if (await this.#source.commit({ ...commit, guards, puts })) return true
      if ((await this.readKeys()).version === version) return false
    }
  }

  async watch(prefix: string, listener: Listener): Promise<() => void> {
    const watch: Watch = { listener, withheld: new Map() }
    const cancel = await this.#source.watch(prefix, (changes, revision) => {
      watch.revision = revision
      listener(
        changes.map(change => this.#shown(change, watch)),
        revision,
      )
    })
    this.#watches.add(watch)
    return () => {
      this.#watches.delete(watch)
      cancel()
    }
  }

  lease(): Promise<Lease> {
    return this.#source.lease()
  }

  async space(): Promise<EtcdSpace | undefined> {
    return this.#source.space?.()
  }

  isLost(): boolean {
    return this.#source.isLost?.() ?? false
  }

  /** The source is closed by whoever opened it. */
  async close(): Promise<void> {}

  /**
   * Loads the key for new secrets, and returns its ID with the version of its record. There is no ID while secrets are
   * written in clear text. The first secret of an installation gets a key at once, whereas the controller converts
   * existing ones. Errors: KeyUnavailable; MetadataUnavailable.
   */
  async activeKey(): Promise<{ keyId: number | undefined; version: number }> {
    while (true) {
      const stored = await this.readKeys()
      const { record, version } = stored
      if (record?.activeKeyId !== undefined) {
        await this.keys.load(record, record.activeKeyId)
        return { keyId: record.activeKeyId, version }
      }
      if (!(await this.#canBeginAtOnce())) return { keyId: undefined, version }
      const first = record ?? (await this.withNewKey(undefined))
      await this.writeKeys(stored, { ...first, activeKeyId: first.keys.keyId })
    }
  }

  async readKeys(): Promise<StoredSecretKeys> {
    const entry = await this.#source.get(SECRET_KEYS)
    return { record: entry && (JSON.parse(entry.value) as SecretKeysRecord), version: entry?.version ?? 0 }
  }

  /** Returns false if the record has changed since `before` was read. `puts` are committed with it. */
  writeKeys(before: StoredSecretKeys, record: SecretKeysRecord, puts: Commit['puts'] = []): Promise<boolean> {
    const key = SECRET_KEYS
    const guards = [{ key, version: before.version }]
    return this.#source.commit({ guards, puts: [{ key, value: JSON.stringify(record) }, ...puts] })
  }

  /** Returns the record with a further key, which is not active yet. Errors: KeyUnavailable. */
  async withNewKey(before: SecretKeysRecord | undefined): Promise<SecretKeysRecord> {
    const { encryption, clock } = this.#deps
    const keys = await this.keys.add(await encryption.wrapper.describe(undefined), before)
    return { ...before, keys, rotatedAt: clock.now() }
  }

  /** An operator that runs has stored its key, so without secrets only the API servers matter. */
  async #canBeginAtOnce(): Promise<boolean> {
    if (!this.#deps.encryption.isEnabled || (await this.#listSecrets()).length > 0) return false
    const { servers } = await readReaders(this.#source)
    return !servers.includes(undefined)
  }

  async #listSecrets(): Promise<MetadataEntry[]> {
    return (await Promise.all(SECRET_PREFIXES.map(prefix => this.#source.list(prefix)))).flat()
  }

  async #decrypted(entries: MetadataEntry[]): Promise<MetadataEntry[]> {
    if (!entries.some(({ value }) => isCiphertext(value))) return entries
    if (!this.#deps.encryption.isEnabled) throw new NoKeyConfigured()
    if (entries.some(entry => this.#lacksKeyOf(entry))) {
      const { record } = await this.readKeys()
      if (record) await this.keys.load(record)
    }
    return entries.map(entry => ({ ...entry, value: this.keys.decrypt(entry.key, entry.value) }))
  }

  #lacksKeyOf({ value }: MetadataEntry): boolean {
    const keyId = keyIdOfSecret(value)
    return keyId !== undefined && !this.keys.has(keyId)
  }

  /** The earlier value of an unreadable record must not stay in a cache, because it may have been revoked. */
  #shown(change: MetadataChange, { withheld }: Watch): MetadataChange {
    const { key, entry } = change
    withheld.delete(key)
    if (!entry || !isCiphertext(entry.value)) return change
    try {
      return { key, entry: { ...entry, value: this.keys.decrypt(key, entry.value) } }
    } catch (error) {
      if (this.#lacksKeyOf(entry)) withheld.set(key, entry)
      const reason = (error as Error).message
      this.#deps.logger.warn({ key, reason }, 'a record cannot be decrypted, and has no effect until it can')
      return { key, entry: undefined }
    }
  }

  async #follow(): Promise<void> {
    const record = this.#records.get('')
    try {
      await Promise.resolve(record && this.keys.load(record)).finally(() => this.#announce(record))
      this.#isFailing = false
    } catch (err) {
      if (!this.#isFailing) this.#deps.logger.warn({ err }, 'cannot load or announce the key of the secrets; retrying')
      this.#isFailing = true
    }
    for (const watch of this.#watches) {
      const readable = [...watch.withheld.values()].filter(entry => !this.#lacksKeyOf(entry))
      const changes = readable.map(entry => this.#shown({ key: entry.key, entry }, watch))
      if (changes.length > 0) watch.listener(changes, watch.revision)
    }
  }

  async #announce(record: SecretKeysRecord | undefined): Promise<void> {
    const keyId = record && this.keys.has(record.keys.keyId) ? record.keys.keyId : undefined
    const put = this.#reader?.({ keyId })
    if (!put || (put.key === this.#announced?.key && put.value === this.#announced.value)) return
    await this.#source.commit({ guards: [], puts: [put] })
    this.#announced = put
  }
}
