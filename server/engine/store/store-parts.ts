/** What the readers and writers of one store share. */
import type { StoreEncryption } from './encryption.ts'
import type { ForeignRows } from './foreign-rows.ts'
import type { Garbage } from './garbage.ts'
import type { Keyspace } from './keyspace/keyspace.ts'
import type { Loader } from './keyspace/loader.ts'
import type { Tables } from './tables/tables.ts'
import type { WrittenKeys } from './written-keys.ts'

export type StoreParts = {
  keyspace: Keyspace
  loader: Loader
  tables: Tables
  encryption: StoreEncryption
  written: WrittenKeys
  garbage: Garbage
  foreign: ForeignRows
}
