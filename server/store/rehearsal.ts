/**
 * Records the statements of a change without touching the file. A thread runs them and rolls them back, which reads
 * the pages that no query can name: the neighbours of a page that is split or merged, and the list of free pages.
 */
import type { SQLInputValue } from 'node:sqlite'
import { HEADER_BYTES, TAG_BYTES } from '../encryption/data-key.ts'
import type { WriteConnection } from './connection.ts'
import type { WriteEncryption } from './encryption.ts'
import { ReadTransaction } from './read-transaction.ts'
import type { Query } from './thread-methods.ts'
import { StoreWriter } from './writer.ts'

export function recordStatements(isEncrypted: boolean, change: (writer: StoreWriter) => void): Query[] {
  const queries: Query[] = []
  const connection: WriteConnection = {
    isTransaction: false,
    exec: sql => void queries.push([sql]),
    prepare(sql) {
      const record = (...parameters: SQLInputValue[]) => void queries.push([sql, ...parameters])
      return { get: record, run: record }
    },
  }
  change(new StoreWriter(connection, new ReadTransaction(connection), placeholders(isEncrypted)))
  return queries
}

/** Only the length of a ciphertext decides which pages it needs, so zeros stand in for it. */
function placeholders(isEncrypted: boolean): WriteEncryption {
  return {
    state: undefined,
    encrypt: value =>
      isEncrypted && value !== null ? Buffer.alloc(HEADER_BYTES + Buffer.byteLength(value) + TAG_BYTES) : value,
    decrypt: stored => stored,
    adoptKey() {},
    committed() {},
    rolledBack() {},
  }
}
