/**
 * Encrypts and decrypts the cells of a store. Each replica does so on its own, below apply, so replicas hold
 * the same rows in different ciphertexts. See ports/encryption/README.md.
 */

import type { KeyObject } from 'node:crypto'
import { asBuffer, type Cipher, keyIdOf, scoped } from '../../ports/encryption/data-key.ts'
import { NoKeyConfigured } from '../../ports/encryption/errors.ts'
import type { Keyring } from '../../ports/encryption/keyring.ts'
import type { EncryptionPhase, WrappedKeys } from '../../ports/encryption/records.ts'
import { damageError } from './failure.ts'
import { decodeStoreFormat, FORMAT_SETTING } from './format.ts'
import type { Keyspace } from './keyspace/keyspace.ts'
import type { Cell, Value } from './tables/definitions.ts'
import type { RowTable } from './tables/item-table.ts'
import type { Tables } from './tables/tables.ts'

/** The name of the setting that holds the `EncryptionState`. */
export const ENCRYPTION_SETTING = 'encryption'

/** The child of a split has this setting. It names the partition to which the ciphertexts of its line are bound. */
const SCOPE_SETTING = 'scope'

/** An encrypted store stores this state in the same transactions as its rows. */
export type EncryptionState = {
  keys: WrappedKeys
  phase: EncryptionPhase
  /** Whether cells in clear text may remain. Otherwise such a cell is damage. */
  hasPlaintext: boolean
  /** In the phase `rows`, the last row that was rewritten, and the number of rows up to it. */
  cursor?: { table: number; key?: string; rows: number }
  /** In the phase `log`, the last entry that may have been written without the current key. */
  position?: number
}

export class StoreEncryption {
  readonly #keyspace: Keyspace
  readonly #tables: Tables
  readonly #partition: string
  #keyring: Keyring | undefined
  #cipher: Cipher | undefined

  constructor(keyspace: Keyspace, tables: Tables, partition: string) {
    this.#keyspace = keyspace
    this.#tables = tables
    this.#partition = partition
  }

  /** The state is undefined while the store is not encrypted. */
  get state(): EncryptionState | undefined {
    return this.#tables.settings.get<EncryptionState>(ENCRYPTION_SETTING)
  }

  /** The partition's cipher, if its table is encrypted. */
  get cipher(): Cipher | undefined {
    return this.#keyring?.wrapped && this.#cipher
  }

  /** Whether the table has a data key that the store has not begun to use. */
  get hasNewKey(): boolean {
    const keys = this.#keyring?.wrapped
    return keys !== undefined && keys.keyId !== this.state?.keys.keyId
  }

  /** Returns the key with which the table hides its partition keys. */
  digestKey(secretId: number): KeyObject | undefined {
    return this.#keyring?.digestKey(secretId)
  }

  /** Sets the table's keyring, which must include the keys in `state`. */
  attach(keyring: Keyring): void {
    this.#keyring = keyring
    const { settings } = this.#tables
    // The flag of hidden keys also stands for AEGIS, so the format number of other stores promises AES-GCM.
    const allowsAegis = () => decodeStoreFormat(settings.get<number>(FORMAT_SETTING) ?? 0).hasHiddenKeys
    this.#cipher = scoped(keyring, settings.get<string>(SCOPE_SETTING) ?? this.#partition, allowsAegis)
  }

  /** Makes a clone of `parent` keep its ciphertexts valid. Its log has none of the parent's entries. */
  inherit(parent: string): void {
    const { settings } = this.#tables
    settings.set(SCOPE_SETTING, settings.get(SCOPE_SETTING) ?? parent)
    if (this.state?.position !== undefined) this.save({ ...this.state, position: 0 })
  }

  /** Starts to use a new key, in the transaction that stores its first ciphertext. */
  adoptKey(): void {
    if (!this.hasNewKey) return
    // The child of a split has a hash, and rows, before its first entry.
    const [position, chain] = this.#tables.get('state').get() ?? []
    const isEmpty = !position && !chain
    const hasPlaintext = this.state?.hasPlaintext ?? !isEmpty
    this.save({ keys: this.#keyring!.wrapped!, phase: isEmpty ? 'done' : 'rows', hasPlaintext })
  }

  /** Call this within a transaction. */
  save(state: EncryptionState): void {
    this.#tables.settings.set(ENCRYPTION_SETTING, state)
  }

  /** Moves on from the state `from`, unless a newer key or a late entry has added work. Call it in a transaction. */
  advance(from: EncryptionState, phase: EncryptionPhase, position?: number): void {
    const { state } = this
    if (state?.keys.keyId === from.keys.keyId && state.phase === from.phase && state.position === from.position)
      this.save({ ...state, phase, position })
  }

  /**
   * INV-E7  An applied entry without the current key must be trimmed before the store is done. Its leader had not yet
   * learned of the key. Call this within the transaction that applies the entry, and before an entry is put back into
   * the log.
   */
  noteEntry(position: number, keyId: number | undefined): void {
    const state = this.state!
    if (keyId !== state.keys.keyId && (state.phase === 'log' || state.phase === 'done'))
      this.save({ ...state, phase: 'log', position })
  }

  /** Returns what to store in a cell. */
  encrypt<T extends string | Uint8Array | null>(value: T, cell: Cell): T | Buffer {
    return this.state && value !== null ? this.#requireCipher().encrypt(value, contextOf(cell)) : value
  }

  /** Whether a cell that a leader has prepared is what `encrypt` would store. The leader may have had another key. */
  accepts(prepared: Uint8Array): boolean {
    return keyIdOf(prepared) === this.state?.keys.keyId
  }

  /** Returns the value of a cell. A cell that is not authentic marks the store as damaged. */
  decrypt<T extends string | Uint8Array>(stored: T, cell: Cell): T | Buffer {
    const { state } = this
    if (!state || (state.hasPlaintext && isPlaintext(stored))) return stored
    const cipher = this.#requireCipher()
    try {
      return cipher.decrypt(typeof stored === 'string' ? Buffer.from(stored) : stored, contextOf(cell))
    } catch {
      // The keyring has all keys of this store, so even an unknown key id is damage.
      throw this.#keyspace.failed(damageError(`a row of ${cell[0]} failed authentication: it was modified or moved`))
    }
  }

  decryptText(stored: string | Uint8Array, cell: Cell): string {
    return this.decrypt(stored, cell).toString()
  }

  #requireCipher(): Cipher {
    if (!this.cipher) throw new NoKeyConfigured()
    return this.cipher
  }
}

/** Returns the cell of an item's image, or of a row of the local index `table`. */
export function itemCell(table: RowTable, key: Uint8Array, size: number): Cell {
  return table === undefined ? ['item', 'image', key, size] : ['local_index', 'image', table, key, size]
}

/** In clear text, an image is a string and an entry is a MessagePack array of five values. */
function isPlaintext(stored: string | Uint8Array): boolean {
  return typeof stored === 'string' || stored[0] === 0x95
}

export function contextOf(cell: Value[]): string {
  let context = ''
  for (const part of cell) context += `${part instanceof Uint8Array ? asBuffer(part).toString('base64url') : part}/`
  return context
}
