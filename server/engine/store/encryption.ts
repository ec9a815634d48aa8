/**
 * Encrypts and decrypts the cells of a partition file. Each replica does so on its own, below apply, so replicas hold
 * the same rows in different ciphertexts. See ports/encryption/README.md.
 */
import { asBuffer, type Cipher, scoped } from '../../ports/encryption/data-key.ts'
import { NoKeyConfigured } from '../../ports/encryption/errors.ts'
import type { Keyring } from '../../ports/encryption/keyring.ts'
import type { EncryptionPhase, WrappedKeys } from '../../ports/encryption/records.ts'
import type { Connection } from './connection.ts'
import type { Cell, ColumnValue } from './encrypted-columns.ts'
import { damageError } from './failure.ts'
import { ENCRYPTED } from './format.ts'
import type { Layout } from './layout/layout.ts'

/** An encrypted file stores this state in the same transactions as its rows. */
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

export class FileEncryption {
  readonly #database: Connection
  readonly #layout: Layout
  readonly #partition: string
  #keyring: Keyring | undefined
  #cipher: Cipher | undefined
  #state: EncryptionState | undefined
  #committed: EncryptionState | undefined

  constructor(database: Connection, layout: Layout, partition: string) {
    this.#layout = layout
    this.#database = database
    this.#partition = partition
    if (this.#userVersion() < ENCRYPTED) return
    const row = database
      .prepare(`SELECT state FROM encryption WHERE json_valid(state) AND ${layout.intact('encryption')}`)
      .get()
    if (!row) throw damageError('the encryption state is unreadable')
    this.#state = this.#committed = JSON.parse(row.state as string)
  }

  /** The state is undefined while the file is not encrypted. */
  get state(): EncryptionState | undefined {
    return this.#state
  }

  /** The partition's cipher, if its table is encrypted. */
  get cipher(): Cipher | undefined {
    return this.#keyring?.wrapped && this.#cipher
  }

  /** Whether the table has a data key that the file has not begun to use. */
  get hasNewKey(): boolean {
    const keys = this.#keyring?.wrapped
    return keys !== undefined && keys.keyId !== this.#state?.keys.keyId
  }

  /** Sets the table's keyring, which must include the keys in `state`. */
  attach(keyring: Keyring): void {
    this.#keyring = keyring
    this.#cipher = scoped(keyring, this.#partition)
  }

  /** Starts to use a new key. The format changes in the transaction that stores the first ciphertext (INV-E5). */
  adoptKey(): void {
    if (!this.hasNewKey) return
    if (!this.#state) {
      this.#layout.create('encryption')
      this.#database.exec(`PRAGMA user_version = ${this.#userVersion() + ENCRYPTED}`)
    }
    const isEmpty = this.#database.prepare('SELECT position FROM state').get()!.position === 0
    const hasPlaintext = this.#state?.hasPlaintext ?? !isEmpty
    this.save({ keys: this.#keyring!.wrapped!, phase: isEmpty ? 'done' : 'rows', hasPlaintext })
  }

  /** Call this within a transaction. */
  save(state: EncryptionState): void {
    this.#database.prepare('INSERT OR REPLACE INTO encryption VALUES (1, ?)').run(JSON.stringify(state))
    this.#state = state
  }

  /** Moves on from the state `from`, unless a newer key or a late entry has added work. Call it in a transaction. */
  advance(from: EncryptionState, phase: EncryptionPhase, position?: number): void {
    const state = this.#state
    if (state?.keys.keyId === from.keys.keyId && state.phase === from.phase && state.position === from.position)
      this.save({ ...state, phase, position })
  }

  /**
   * INV-E7  An applied entry without the current key must be trimmed before the file is done. Its leader had not yet
   * learned of the key. Call this within the transaction that applies the entry.
   */
  noteEntry(position: number, keyId: number | undefined): void {
    const state = this.#state!
    if (keyId !== state.keys.keyId && (state.phase === 'log' || state.phase === 'done'))
      this.save({ ...state, phase: 'log', position })
  }

  committed(): void {
    this.#committed = this.#state
  }

  rolledBack(): void {
    this.#state = this.#committed
  }

  /** Returns what to store in a cell. */
  encrypt<T extends string | Uint8Array | null>(value: T, cell: Cell): T | Buffer {
    return this.#state && value !== null ? this.#requireCipher().encrypt(value, contextOf(cell)) : value
  }

  /** Returns the value of a cell. A cell that is not authentic marks the file as damaged. */
  decrypt<T extends string | Uint8Array>(stored: T, cell: Cell): T | Buffer {
    if (!this.#state || (this.#state.hasPlaintext && isPlaintext(stored))) return stored
    const cipher = this.#requireCipher()
    try {
      return cipher.decrypt(typeof stored === 'string' ? Buffer.from(stored) : stored, contextOf(cell))
    } catch {
      // The keyring has all keys of this file, so even an unknown key id is damage.
      throw this.#database.failed(damageError(`a row of ${cell[0]} failed authentication: it was modified or moved`))
    }
  }

  decryptText(stored: string | Uint8Array, cell: Cell): string {
    return this.decrypt(stored, cell).toString()
  }

  #requireCipher(): Cipher {
    if (!this.cipher) throw new NoKeyConfigured()
    return this.cipher
  }

  #userVersion(): number {
    return this.#database.prepare('PRAGMA user_version').get()!.user_version as number
  }
}

/** In clear text, an image is a string and an entry is a MessagePack array of five values. */
function isPlaintext(stored: string | Uint8Array): boolean {
  return typeof stored === 'string' || stored[0] === 0x95
}

function contextOf(cell: ColumnValue[]): string {
  let context = ''
  for (const part of cell) context += `${part instanceof Uint8Array ? asBuffer(part).toString('base64url') : part}/`
  return context
}
