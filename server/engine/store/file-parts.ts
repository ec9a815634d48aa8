/** What the readers and writers of one file share. */
import type { Connection } from './connection.ts'
import type { FileEncryption } from './encryption.ts'
import type { Layout } from './layout/layout.ts'
import type { Loader } from './loading/loader.ts'
import type { ReadTransaction } from './read-transaction.ts'
import type { WrittenKeys } from './written-keys.ts'

export type FileParts = {
  connection: Connection
  layout: Layout
  encryption: FileEncryption
  readTransaction: ReadTransaction
  loader: Loader
  written: WrittenKeys
}
