/** Reads and changes backup records on behalf of requests. */

import { withTimeout } from '../../../base/async/timeout.ts'
import { jobsPrefix } from '../../../cluster/jobs/account-jobs.ts'
import { stampedId } from '../../../cluster/state/records.ts'
import { refuseKey } from '../../../cluster/state/tables/table-encryption.ts'
import { accountOf } from '../../../data/model/account.ts'
import { validation } from '../../../data/model/errors.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { BACKUPS } from '../../../ports/metadata/keys.ts'
import { NO_STORE, NO_STORE_MESSAGE, StoreOutdated } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { type BackupRecord, backupKey } from '../records.ts'
import { bytesOf, checkPresent, objectsOf } from '../snapshots/manifest.ts'
import { getIntact } from '../snapshots/verified-objects.ts'
import { waitForKey } from '../snapshots/wait-for-key.ts'
import { momentOfBackup } from './backup-moment.ts'

type BackupsDeps = DepsWith<'tables' | 'objects' | 'guardedStore' | 'random' | 'realm'>

/** CreateBackup waits this long, so that a small backup contains no write made after the response. */
const SETTLE_MS = 2000
/** Backups up to this size are verified completely before a restore is accepted. */
const CHECKED_BYTES = 64 * 1024 * 1024
/** Listing the objects of a larger backup would outlast the request. */
const LISTED_BYTES = 16 * 1024 ** 3

export class Backups {
  readonly #deps: BackupsDeps

  constructor(deps: BackupsDeps) {
    this.#deps = deps
  }

  /** Errors: ValidationException if this server has no backup store, or an outdated one. */
  async requireStore(): Promise<void> {
    if (this.#deps.objects === NO_STORE) throw validation(NO_STORE_MESSAGE)
    const outdated = await this.outdatedStore()
    if (outdated) throw validation(outdated.message)
  }

  /** A store that does not answer holds no request up: its job waits for the store, and the health job reports it. */
  async outdatedStore(): Promise<StoreOutdated | undefined> {
    const { guardedStore, clock } = this.#deps
    const failure = guardedStore && (await withTimeout(clock, SETTLE_MS, guardedStore.check()).catch(error => error))
    return failure instanceof StoreOutdated ? failure : undefined
  }

  /** Registers a backup, waits briefly for it to finish, and returns the initial record. */
  async create(table: TableRecord, name: string): Promise<BackupRecord> {
    await this.requireStore()
    const { metadata, tables, clock, random, realm } = this.#deps
    const createdAt = clock.now()
    const id = stampedId(createdAt, random.uuid())
    const { table: statistics } = await tables.statistics(table)
    const record: BackupRecord = { id, name, type: 'USER', status: 'CREATING', createdAt, table, statistics }
    const key = backupKey(realm, table.name, id)
    await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(record) }] })
    const isDone = (value: string | undefined) => value === undefined || statusOf(value) !== 'CREATING'
    await waitForKey(metadata, clock, key, isDone, SETTLE_MS)
    return record
  }

  async find(table: string, id: string): Promise<BackupRecord | undefined> {
    const entry = await this.#deps.metadata.get(backupKey(this.#deps.realm, table, id))
    const record = entry && (JSON.parse(entry.value) as BackupRecord)
    return record?.status === 'DELETING' ? undefined : record
  }

  /** Lists the backups of one table or of all tables, oldest first. */
  async list(table?: string): Promise<BackupRecord[]> {
    const entries = await this.#deps.metadata.list(jobsPrefix(BACKUPS, this.#deps.realm, table))
    const records = entries.map(({ value }) => JSON.parse(value) as BackupRecord)
    return records.filter(({ status }) => status !== 'DELETING').sort((a, b) => (a.id < b.id ? -1 : 1))
  }

  /** Returns false if the record was changed concurrently. */
  async delete(record: BackupRecord): Promise<boolean> {
    const { metadata } = this.#deps
    const key = this.key(record)
    const entry = await metadata.get(key)
    if (!entry || statusOf(entry.value) !== record.status) return false
    const value = JSON.stringify({ ...record, status: 'DELETING' } satisfies BackupRecord)
    return metadata.commit({ guards: [{ key, version: entry.version }], puts: [{ key, value }] })
  }

  /** Returns this account's tables that are being restored from the backup. */
  users(record: BackupRecord): TableRecord[] {
    const { tables } = this.#deps
    const all = tables.list().flatMap(name => tables.find(name) ?? [])
    return all.filter(({ filling }) => filling?.kind === 'backup' && filling.key === this.key(record))
  }

  key(record: BackupRecord): string {
    return backupKey({ ...this.#deps.realm, account: accountOf(record.table) }, record.table.name, record.id)
  }

  /** Verifies the checksums of a small backup, or the object sizes of a medium one. Errors: Damaged. */
  async check(record: BackupRecord): Promise<void> {
    await this.requireStore()
    const { objects } = this.#deps
    const { manifest } = await momentOfBackup(this.#deps, record).catch(refuseKey)
    const bytes = bytesOf(manifest)
    // Like any point-in-time restore, that of an archive verifies the objects as it reads them.
    if (bytes > LISTED_BYTES || !record.manifest) return
    if (bytes > CHECKED_BYTES) return checkPresent(objects, { manifest, ref: record.manifest })
    for (const part of manifest.parts) for (const each of await objectsOf(objects, part)) await getIntact(objects, each)
  }
}

function statusOf(value: string): BackupRecord['status'] {
  return (JSON.parse(value) as BackupRecord).status
}
