/** What the backup services and jobs depend on. Each of them picks the members that it needs. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { Items, Tables } from '../../cluster/state/database.ts'
import type { Leaders } from '../../cluster/state/leaders.ts'
import type { Realm } from '../../cluster/state/records.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { TableKeys } from '../../ports/encryption/table-keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import type { Buckets, ObjectStore, StoreGuard } from '../../ports/objects/objects.ts'
import type { Parallelism } from './parallel/parallelism.ts'

export type BackupDeps = {
  metadata: Metadata
  /** Jobs get the tables of all accounts, and requests those of their own. */
  tables: Tables
  items: Items
  leaders: Leaders
  objects: ObjectStore
  /** The store is probed only if it was configured explicitly. */
  probedStore?: ObjectStore
  /** A folder that is missing or full can still be listed, so each of its probes must write. */
  isFolderStore?: boolean
  /** It lies below `objects`. A store in memory has none. */
  guardedStore?: StoreGuard
  /** Opens the backup store of another installation. */
  storeAt?(url: string): ObjectStore
  buckets: Buckets
  encryption?: TableKeys
  parallelism: Parallelism
  /** Returns the bytes that the account's quota still allows. */
  bytesLeft?(account: string): Promise<number>
  /** Returns the write units per second that the table allows. */
  writeCapacity(table: TableRecord): number
  clock: Clock
  random: Random
  logger: Logger
  realm: Realm
  /** Checks that parsed JSON is a map of attribute values, as on the wire. Errors: DynamoError. */
  checkJson(item: unknown): void
}

/** Every part needs the metadata and the clock. */
export type DepsWith<Names extends keyof BackupDeps> = Pick<BackupDeps, 'metadata' | 'clock' | Names>
