/**
 * The controller's part in the encryption of the metadata's secrets. It adds a key, activates it when all readers have
 * it, and then writes every secret again that is in clear text or has an earlier key.
 */

import { KeyUnavailable, NotAuthentic } from '../../../ports/encryption/errors.ts'
import { keyIdOfSecret, SECRET_PREFIXES, type SecretKeysRecord } from '../../../ports/encryption/secrets.ts'
import type { TableKeys, TableKeysDeps } from '../../../ports/encryption/table-keys.ts'
import { NAMESPACES, OPERATOR_READER, TABLE_CLAIMS } from '../../../ports/metadata/keys.ts'
import { MetadataUnavailable } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { ServiceProblem } from '../../state/health/service-problems.ts'
import { readReaders } from '../../state/secrets/readers.ts'
import type { SecretMetadata, StoredSecretKeys } from '../../state/secrets/secret-metadata.ts'
import { nodesWithoutKey } from '../../state/tables/table-encryption.ts'
import * as problems from './secret-problems.ts'

/** `metadata` shows the records as they are stored. */
export type SecretEncryptionDeps = TableKeysDeps & {
  encryption: TableKeys
  secrets: SecretMetadata
}

/** A check that failed is repeated at least this often. */
const RETRY_MS = 10_000
/** One round writes at most this many records, so that it does not hold up the keys of the tables. */
const RECORDS_PER_ROUND = 200

export class SecretEncryption {
  readonly #deps: SecretEncryptionDeps
  readonly #secrets = SECRET_PREFIXES.map(
    prefix => new WatchedMap(prefix, ({ key, value }) => ({ key, keyId: keyIdOfSecret(value) })),
  )
  /** The time is monotonic. */
  #check: { nextAt: number; failure?: string } | undefined
  #mayHaveRemnants = true

  constructor(deps: SecretEncryptionDeps) {
    this.#deps = deps
  }

  async start(): Promise<void> {
    this.#check = undefined
    this.#mayHaveRemnants = true
    await Promise.all(this.#secrets.map(map => map.start(this.#deps.metadata)))
  }

  stop(): void {
    for (const map of this.#secrets) map.stop()
  }

  /** Takes the next step, and returns what the status should say. Errors: MetadataUnavailable. */
  async reconcile(): Promise<ServiceProblem[]> {
    // A failure, such as a full disk, must not hide the problems of the tables.
    const found = await this.#advance().catch((error: Error) => {
      if (error instanceof MetadataUnavailable) throw error
      this.#deps.logger.warn({ err: error }, 'encrypting the secrets in the metadata failed; retrying')
      return [problems.interrupted(error.message)]
    })
    // Without secrets, nothing is at risk or unfinished.
    return this.#secrets.some(({ size }) => size > 0) ? found : []
  }

  async #advance(): Promise<ServiceProblem[]> {
    const { metadata, secrets } = this.#deps
    const before = await secrets.readKeys()
    if (!before.record) {
      const nodes = await nodesWithoutKey(metadata)
      if (nodes.length > 0) return [problems.waitingForNodes(nodes)]
    }
    const lastCheck = this.#check
    const failure = await this.#checkIfDue(before)
    const found = failure === undefined ? [] : [problems.keyFailed(failure)]
    const stored = this.#check === lastCheck ? before : await secrets.readKeys()
    const { record } = stored
    if (!record) return found
    return [...found, ...(isActive(record) ? await this.#convert(record) : await this.#activate(stored, record))]
  }

  /** Asks the provider, and adds a key if one is due. Returns the reason of a failure. */
  async #checkIfDue(stored: StoredSecretKeys): Promise<string | undefined> {
    const { clock, encryption, secrets } = this.#deps
    const { checkMs } = encryption.settings
    const now = clock.monotonic()
    if (this.#check && now < this.#check.nextAt) return this.#check.failure
    try {
      if (stored.record) await secrets.keys.unwrap(stored.record)
      const isDone = !(await this.#needsKey(stored)) || (await this.#addKey(stored))
      this.#check = { nextAt: isDone ? now + checkMs : now }
    } catch (error) {
      if (!(error instanceof KeyUnavailable)) throw error
      this.#check = { nextAt: now + Math.min(checkMs, RETRY_MS), failure: error.message }
    }
    return this.#check.failure
  }

  async #needsKey({ record }: StoredSecretKeys): Promise<boolean> {
    const { clock, encryption } = this.#deps
    const { rotateMs = Number.POSITIVE_INFINITY } = encryption.settings
    if (!record || (isActive(record) && clock.now() - record.rotatedAt > rotateMs)) return true
    const { provider, name, version } = await encryption.wrapper.describe(undefined)
    const { master } = record.keys
    return provider !== master.provider || name !== master.name || version !== master.version
  }

  /** An operator without a key announces nothing. Its records show that it exists. */
  async #addKey(stored: StoredSecretKeys): Promise<boolean> {
    const { metadata, secrets } = this.#deps
    const traces = stored.record ? [] : await Promise.all([metadata.list(NAMESPACES), metadata.list(TABLE_CLAIMS)])
    const operator = traces.flat().length > 0 ? [{ key: OPERATOR_READER, value: '{}' }] : []
    return secrets.writeKeys(stored, await secrets.withNewKey(stored.record), operator)
  }

  async #activate(stored: StoredSecretKeys, record: SecretKeysRecord): Promise<ServiceProblem[]> {
    const { metadata, secrets, logger } = this.#deps
    const { keyId } = record.keys
    const { servers, operator } = await readReaders(metadata)
    const lacking = servers.filter(server => server?.keyId !== keyId).length
    if (lacking > 0) return [problems.waitingForServers(lacking)]
    if (operator && operator.keyId !== keyId) return [problems.waitingForOperator()]
    if (await secrets.writeKeys(stored, { ...record, activeKeyId: keyId }))
      logger.info({}, 'the secrets in the metadata have a new data key; they are encrypted in the background')
    return [problems.inProgress(this.#without(keyId).length)]
  }

  /** The problem outlasts the last write by one round, in which the watches confirm the result. */
  async #convert({ keys: { keyId } }: SecretKeysRecord): Promise<ServiceProblem[]> {
    const { metadata } = this.#deps
    const due = this.#without(keyId)
    const unreadable: string[] = []
    for (const [at, key] of due.entries()) {
      if (at - unreadable.length === RECORDS_PER_ROUND) break
      if (await this.#rewrite(key)) this.#mayHaveRemnants = true
      else unreadable.push(key)
    }
    if (due.length > unreadable.length) return [problems.inProgress(due.length)]
    if (this.#mayHaveRemnants) {
      await metadata.scrub?.()
      this.#mayHaveRemnants = false
    }
    return unreadable.length > 0 ? [problems.unreadable(unreadable)] : []
  }

  #without(keyId: number): string[] {
    return this.#secrets.flatMap(map => [...map.values()].flatMap(each => (each.keyId === keyId ? [] : each.key)))
  }

  /** Returns false if the record cannot be decrypted, and leaves it as it is. After a conflict, a later round looks again. */
  async #rewrite(key: string): Promise<boolean> {
    const { secrets } = this.#deps
    try {
      const entry = await secrets.get(key)
      if (entry)
        await secrets.commit({ guards: [{ key, version: entry.version }], puts: [{ key, value: entry.value }] })
      return true
    } catch (error) {
      if (error instanceof KeyUnavailable || error instanceof NotAuthentic) return false
      throw error
    }
  }
}

function isActive({ activeKeyId, keys }: SecretKeysRecord): boolean {
  return activeKeyId === keys.keyId
}
