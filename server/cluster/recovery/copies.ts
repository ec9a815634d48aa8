/** Which records a copy of the metadata holds, how it hides secrets, and how it is compared with others. */

import { withoutUrlSecrets } from '../../data/model/target-url.ts'
import type { DataKey } from '../../ports/encryption/data-key.ts'
import type { KeyRecord, WrappedKeys } from '../../ports/encryption/records.ts'
import { isCiphertext } from '../../ports/encryption/secrets.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { MetadataChange } from '../../ports/metadata/metadata.ts'
import type { MetadataCopy } from '../state/installation/recovery-calls.ts'
import { type PartitionRecord, parsePartition } from '../state/records.ts'

export const isAny = (prefixes: string[], key: string) => prefixes.some(prefix => key.startsWith(prefix))
export const isCopied = (key: string) => keys.traitsOf(key).copied !== 'no'
export const isProgress = (key: string) => keys.traitsOf(key).copied === 'lazily'

type StoredTrigger = { functionName: string; state: string; settings: { signing?: unknown; onFailure?: string } }

/**
 * Returns what may be stored of a value in clear text. A trigger without its secret is disabled, because it would
 * otherwise sign with the server's own key, or call another URL. A ciphertext stays whole, because its key is copied too.
 */
export function withoutSecrets(key: string, value: string, isEncrypted: boolean): string | undefined {
  if (isCiphertext(value)) return value
  const { secret } = keys.traitsOf(key)
  if (secret === 'value' || (secret === 'items' && isEncrypted)) return undefined
  if (secret !== 'trigger') return value
  const trigger = JSON.parse(value) as StoredTrigger
  const { signing, ...settings } = trigger.settings
  // Some services put a token into the path. Most paths are harmless, so they are hidden only if they can be encrypted.
  const shown = (target: string) => withoutUrlSecrets(target, { hidesPath: isEncrypted })
  const functionName = shown(trigger.functionName)
  settings.onFailure &&= shown(settings.onFailure)
  if (!signing && functionName === trigger.functionName && settings.onFailure === trigger.settings.onFailure)
    return value
  const state = ['Creating', 'Deleting'].includes(trigger.state) ? trigger.state : 'Disabled'
  return JSON.stringify({ ...trigger, functionName, enabled: false, state, settings })
}

export function partitionsOf({ records }: MetadataCopy): PartitionRecord[] {
  return Object.entries(records).flatMap(([key, { value }]) =>
    key.startsWith(keys.PARTITIONS) && value !== undefined ? parsePartition(value) : [],
  )
}

/** Returns the highest version of a mark that was removed on purpose, given the value of `REMOVED_MARKS`. */
export const removedUpTo = (value: string | undefined) => Number(value ?? 0)

/**
 * Whether a key with this version, or its absence, shows a state from before the copy (INV-M2). `removed` is the
 * `removedUpTo` of that state.
 */
export function predates(copy: MetadataCopy, key: string, version: number | undefined, removed: number): boolean {
  const known = copy.records[key]?.version
  if (version === undefined) return known !== undefined && key.startsWith(keys.COPY_MARKS) && known > removed
  return known === undefined ? version <= copy.revision && keys.traitsOf(key).copied === 'always' : version < known
}

/**
 * Whether `later` has everything that happened up to `copy`. That is false if `later` was taken from a restored etcd
 * snapshot.
 */
export function continues(later: MetadataCopy, copy: MetadataCopy): boolean {
  const all = [...Object.keys(copy.records), ...Object.keys(later.records)]
  const removed = removedUpTo(later.records[keys.REMOVED_MARKS]?.value)
  return later.revision > copy.revision && !all.some(key => predates(copy, key, later.records[key]?.version, removed))
}

/** A key provider binds each wrapped key to a table's ID. This takes its place. */
export const COPY_CONTEXT = 'metadata'

export type Encryption = Pick<TableKeys, 'isEnabled' | 'wrapper'>

/** The data key of one process's copies. It follows the rotations of the key that wraps it. */
export class CopyKey {
  current: { key: DataKey; wrapped: WrappedKeys } | undefined
  readonly #encryption: Encryption
  #mayBeOld = true

  constructor(encryption: Encryption) {
    this.#encryption = encryption
  }

  get isDue(): boolean {
    return this.#encryption.isEnabled && this.#mayBeOld
  }

  /** The controller rotates the keys of tables, which saves asking the provider periodically. */
  notice({ key, entry }: MetadataChange): void {
    if (!entry || !this.current || !key.startsWith(keys.TABLE_KEYS)) return
    const { keys: wrapped, requestedKey } = JSON.parse(entry.value) as KeyRecord
    if (requestedKey === undefined && !this.#wrapsWith(wrapped.master)) this.#mayBeOld = true
  }

  /** Returns the key if it is a new one. Errors: KeyUnavailable. */
  async renew(): Promise<WrappedKeys | undefined> {
    if (!this.isDue) return undefined
    const { wrapper } = this.#encryption
    const master = await wrapper.describe(undefined)
    const wrapped = this.#wrapsWith(master) ? undefined : await wrapper.addKey(COPY_CONTEXT, master, [])
    if (wrapped) this.current = { key: (await wrapper.unwrap(COPY_CONTEXT, wrapped))[0]!, wrapped }
    this.#mayBeOld = false
    return wrapped
  }

  #wrapsWith({ provider, name, version }: WrappedKeys['master']): boolean {
    const own = this.current?.wrapped.master
    return own?.provider === provider && own.name === name && own.version === version
  }
}
