/** Probes the backup store, measures the lag of archives, and keeps their problem records up to date. */

import type { Signal } from '../../../base/async/signal.ts'
import { withTimeout } from '../../../base/async/timeout.ts'
import { causeOf, type JobSource, type Task } from '../../../cluster/jobs/job-runner.ts'
import type { Tables } from '../../../cluster/state/database.ts'
import {
  ENCRYPTION_PROBLEMS,
  type ProblemRecord,
  problemEntry,
  RECOVERY_PROBLEM,
} from '../../../cluster/state/health/service-problems.ts'
import { PROBLEMS } from '../../../ports/metadata/keys.ts'
import { MetadataUnavailable } from '../../../ports/metadata/metadata.ts'
import { deleteAll, getWhole, type ObjectStore, StoreOutdated } from '../../../ports/objects/objects.ts'
import type { BackupHealth } from '../../../telemetry/service-metrics.ts'
import { isArchived } from '../archives/archives.ts'
import { listArchives } from '../archives/latest-time.ts'
import type { DepsWith } from '../deps.ts'
import { archiveKey } from '../records.ts'

type HealthJobDeps = DepsWith<'probedStore' | 'isFolderStore' | 'guardedStore' | 'random' | 'logger'> & {
  tables: Pick<Tables, 'list' | 'find'>
}

const INTERVAL_MS = 30_000
/** A healthy bucket is written to only this often, because a versioned one keeps every probe. */
const WRITE_INTERVAL_MS = 3_600_000
const PROBE_TIMEOUT_MS = 25_000
const LATE_MINUTES = 5

export class HealthJob implements JobSource {
  /** The result of the last check. */
  health: BackupHealth | undefined
  readonly #deps: HealthJobDeps
  readonly #probeName: string
  #checkedAt = Number.NEGATIVE_INFINITY
  #wasOutdated = false
  #isMarked = false
  #writtenAt = Number.NEGATIVE_INFINITY

  constructor(deps: HealthJobDeps) {
    this.#deps = deps
    this.#probeName = `probes/${deps.random.uuid()}`
  }

  async tasks(): Promise<Task[]> {
    const { guardedStore, clock } = this.#deps
    const hasChanged = (guardedStore?.isOutdated ?? false) !== this.#wasOutdated
    const isDue = hasChanged || clock.monotonic() - this.#checkedAt >= INTERVAL_MS
    return isDue ? [{ key: 'health', run: signal => this.#check(signal) }] : []
  }

  async #check(signal: Signal): Promise<void> {
    const { probedStore, guardedStore, clock, logger } = this.#deps
    this.#checkedAt = clock.monotonic()
    const problem = await withTimeout(clock, PROBE_TIMEOUT_MS, this.#checkStore()).catch(storeProblem)
    signal.throwIfAborted()
    this.#wasOutdated = guardedStore?.isOutdated ?? false
    if (problem && this.health?.isStoreUp !== false) logger.error({}, `${problem.what}; ${problem.doing}`)
    const archiveLagMs = await this.#archiveLags()
    const late = [...archiveLagMs].filter(([, ms]) => ms > LATE_MINUTES * 60_000).map(([table]) => archiveLate(table))
    const failedBackups = await this.#record(problem ? [problem, ...late] : late)
    this.health = { isStoreUp: problem ? false : probedStore && true, failedBackups, archiveLagMs }
  }

  async #checkStore(): Promise<undefined> {
    const { probedStore, guardedStore } = this.#deps
    // The probe comes first, because it has few retries and so reports an outage with its cause.
    if (probedStore) await this.#probe(probedStore)
    if (!this.#isMarked) await guardedStore?.markIfNeeded()
    this.#isMarked = true
    await guardedStore?.check()
  }

  async #probe(store: ObjectStore): Promise<undefined> {
    const now = this.#deps.clock.monotonic()
    const name = this.#probeName
    if (this.#deps.isFolderStore || !this.health?.isStoreUp || now - this.#writtenAt >= WRITE_INTERVAL_MS) {
      await store.put(name, Buffer.from(name))
      if (String(await getWhole(store, name)) !== name) throw new Error('it returned other bytes than were written')
      this.#writtenAt = now
    }
    // This lists the store, so it also tests the connection when nothing was written.
    await deleteAll(store, name)
  }

  async #archiveLags(): Promise<Map<string, number>> {
    const { metadata, tables, clock } = this.#deps
    const archives = await listArchives(metadata)
    const lags = new Map<string, number>()
    for (const name of tables.list()) {
      const table = tables.find(name)
      if (!table || !isArchived(table)) continue
      const { id, since } = table.pointInTimeRecovery!
      lags.set(name, Math.max(0, clock.now() - (archives.get(archiveKey(table.id, id))?.latest || since)))
    }
    return lags
  }

  /** Stores the current problems and removes past ones. Returns the number of tables with a recent failed backup. */
  async #record(problems: ProblemRecord[]): Promise<number> {
    const { metadata, clock } = this.#deps
    const unsaved = new Map(problems.map(problemEntry).map(entry => [entry.key, entry]))
    const failed = new Set<string | undefined>()
    for (const { key, value, version } of await metadata.list(PROBLEMS)) {
      if (key.startsWith(ENCRYPTION_PROBLEMS) || key === RECOVERY_PROBLEM) continue
      const { expiresAt = 0, table, reason } = JSON.parse(value) as ProblemRecord
      if (expiresAt > clock.now() && reason === 'ArchiveGap') continue
      if (expiresAt > clock.now()) failed.add(table)
      else if (!unsaved.has(key)) await metadata.commit({ guards: [{ key, version }], deletes: [key] })
      else if (unsaved.get(key)!.value === value) unsaved.delete(key)
    }
    for (const entry of unsaved.values()) await metadata.commit({ guards: [], puts: [entry] })
    return failed.size
  }
}

/** Errors: MetadataUnavailable, which says nothing about the store. */
function storeProblem(error: unknown): ProblemRecord {
  if (error instanceof MetadataUnavailable) throw error
  if (error instanceof StoreOutdated) {
    const what =
      'the backup store is empty or an older copy, so nothing is written to it, deleted in it or restored from it'
    const doing = `put the latest store back; if it is lost, start the servers with --accept-backup-store ${error.code}`
    return { reason: 'BackupStoreUnavailable', level: 'risk', what, doing }
  }
  const cause = causeOf(error)
  const what = `the backup store is unavailable, so backups and restores cannot finish: ${cause}`
  const doing = 'check --backup-store, the endpoint, region or account of the store, and the credentials of the servers'
  return { reason: 'BackupStoreUnavailable', level: 'risk', what, doing }
}

function archiveLate(table: string): ProblemRecord {
  const what = `the archive of the table ${table} is over ${LATE_MINUTES} minutes behind: newer writes cannot be restored, and its logs grow`
  const doing =
    'wait for its base snapshot if the status lists one; otherwise make sure that a backup store is configured and available, or disable point-in-time recovery'
  return { reason: 'ArchiveLate', table, level: 'risk', what, doing }
}
