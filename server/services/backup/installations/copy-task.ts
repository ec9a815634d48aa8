/** The controller's task that keeps a copy of the metadata in the backup store. An idle cluster writes nothing. */

import type { BackgroundTask } from '../../../base/async/background-task.ts'
import { Periodic } from '../../../base/async/periodic.ts'
import {
  CopyKey,
  type Encryption,
  isAny,
  isCopied,
  isProgress,
  withoutSecrets,
} from '../../../cluster/recovery/copies.ts'
import { readInstallationRecord } from '../../../cluster/state/installation/installation.ts'
import type { MetadataCopy } from '../../../cluster/state/installation/recovery-calls.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import {
  ARCHIVE_TIMES,
  ARCHIVES,
  BACKUPS,
  CREATED_STORES,
  PARTITIONS,
  STORE_MARK,
  TABLES,
} from '../../../ports/metadata/keys.ts'
import type { MetadataChange } from '../../../ports/metadata/metadata.ts'
import { type ObjectStore, StoreOutdated } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import type { ArchiveRecord, BackupRecord } from '../records.ts'
import type { StoreMark } from '../store/guarded-store.ts'
import { findPredecessors } from './predecessors.ts'
import { checkFence, getFence, putCopy, putFence } from './stored-copy.ts'

type CopyTaskDeps = DepsWith<'logger'> & { store: ObjectStore; encryption: Encryption; adoptBackups?: boolean }

/** This interval and that of the archives bound the writes that are lost with a whole installation. */
const INTERVAL_MS = 3000
const RETRY_MS = 15_000
/** After a write has been archived, the copy follows the other archives for this long, so that all reach its time. */
const FOLLOW_MS = 20_000

export class CopyTask implements BackgroundTask {
  readonly #deps: CopyTaskDeps
  readonly #key: CopyKey
  readonly #periodic: Periodic
  #state: Pick<MetadataCopy, 'revision' | 'records'> = { revision: 0, records: {} }
  #isPrepared = false
  #isDue = false
  /** An installation that has never had a table leaves nothing in the store. */
  #hasContent = false
  #isFailing = false
  #followUntil = 0
  #unwatch = () => {}

  constructor(deps: CopyTaskDeps) {
    this.#deps = deps
    this.#key = new CopyKey(deps.encryption)
    const onError = (err: Error) => {
      this.#isDue = true
      // The health job reports that.
      if (err instanceof StoreOutdated) return
      if (!this.#isFailing) deps.logger.warn({ err }, 'cannot copy the metadata to the backup store; retrying')
      this.#isFailing = true
    }
    this.#periodic = new Periodic(
      deps.clock,
      () => (this.#isFailing ? RETRY_MS : INTERVAL_MS),
      () => this.#run(),
      onError,
    )
  }

  async start(): Promise<void> {
    const state = { revision: 0, records: {} }
    this.#state = state
    // A single process has no installation, and keeps its metadata with its data.
    if (!(await readInstallationRecord(this.#deps.metadata))) return
    const unwatch = await this.#deps.metadata.watch('', (changes, revision = 0) => {
      if (this.#state !== state) return
      state.revision = revision
      for (const change of changes) if (isCopied(change.key)) this.#apply(change)
    })
    if (this.#state !== state) return unwatch()
    this.#unwatch = unwatch
    this.#periodic.start()
    this.#periodic.runAfter(0)
  }

  stop(): void {
    this.#state = { revision: 0, records: {} }
    this.#unwatch()
    this.#periodic.stop()
  }

  #apply(change: MetadataChange): void {
    const { key, entry } = change
    const { records } = this.#state
    const now = this.#deps.clock.monotonic()
    this.#key.notice(change)
    if (key.startsWith(ARCHIVES) && contentOf(entry?.value) !== contentOf(records[key]?.value))
      this.#followUntil = now + FOLLOW_MS
    this.#isDue ||= isAny([ARCHIVES, ARCHIVE_TIMES], key)
      ? now < this.#followUntil
      : !isProgress(key) && !isAny([PARTITIONS, CREATED_STORES], key)
    // The installation continues with another store, which lacks the current copy.
    if (key === STORE_MARK && records[key]) this.#isDue ||= seriesOf(records[key].value) !== seriesOf(entry?.value)
    this.#hasContent ||= isAny([TABLES, BACKUPS], key)
    if (entry) records[key] = { version: entry.version, value: withoutSecrets(key, entry.value, false) }
    else delete records[key]
  }

  async #run(): Promise<void> {
    const { metadata, store, clock, adoptBackups } = this.#deps
    const state = this.#state
    if (!this.#isPrepared && !adoptBackups) await findPredecessors(metadata, store)
    this.#isPrepared = true
    if (!this.#isDue || !this.#hasContent) return
    const { id, generation } = (await readInstallationRecord(metadata))!
    const fence = await getFence(store, id)
    checkFence(fence, { id, generation })
    if (fence.generation !== generation) await putFence(store, id, { generation })
    await this.#key.renew()
    if (this.#state !== state) return
    this.#isDue = false
    const copy = { id, generation, time: clock.now(), revision: state.revision, records: { ...state.records } }
    await putCopy(store, copy, restorableNames(copy), this.#key)
    this.#isFailing = false
  }
}

function seriesOf(mark: string | undefined): string | undefined {
  return mark && (JSON.parse(mark) as StoreMark).series
}

/** The latest restorable time moves on even without writes. */
function contentOf(archive: string | undefined): string | undefined {
  return archive && JSON.stringify({ ...(JSON.parse(archive) as ArchiveRecord), latest: 0, idleIn: undefined })
}

export function recordsOf<T>({ records }: MetadataCopy, prefix: string): { key: string; record: T }[] {
  const found = Object.entries(records).filter(([key, { value }]) => key.startsWith(prefix) && value !== undefined)
  return found.map(([key, { value }]) => ({ key, record: JSON.parse(value!) as T }))
}

function restorableNames(copy: MetadataCopy): string[] {
  const backedUp = new Set(recordsOf<BackupRecord>(copy, BACKUPS).map(({ record }) => record.table.id))
  return recordsOf<TableRecord>(copy, TABLES).flatMap(({ record: { id, name, status, pointInTimeRecovery } }) =>
    status !== 'DELETING' && (pointInTimeRecovery || backedUp.has(id)) ? name : [],
  )
}
