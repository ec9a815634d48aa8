/**
 * The controller task that gives existing tables their keys, checks and rotates keys, and notes when background
 * encryption is complete. Every change is guarded by the version of the key record. Its rounds also drive the
 * encryption of the metadata's secrets.
 */

import pLimit from 'p-limit'
import type { BackgroundTask } from '../../../base/async/background-task.ts'
import { Periodic } from '../../../base/async/periodic.ts'
import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { passedTime } from '../../../base/clock.ts'
import { KeyRefused, KeyUnavailable } from '../../../ports/encryption/errors.ts'
import type { KeyRecord } from '../../../ports/encryption/records.ts'
import type { ServiceProblem } from '../../state/health/service-problems.ts'
import { type JobSummary, listParallelJobs } from '../../state/parallel-jobs.ts'
import { leaderKey } from '../../state/records.ts'
import { awaitsRotation, keyRequestOf, nodesWithoutKey } from '../../state/tables/table-encryption.ts'
import { type BackedUpTables, type KeyUser, KeyUsers } from './key-users.ts'
import { inProgress, keyFailed, keyInaccessible, saveProblems, waitingFor } from './problems.ts'
import { BackupEncryption, type ProgressDeps, readReports, replicaProgress } from './progress.ts'
import type { SecretEncryption } from './secret-encryption.ts'

export type KeyManagerDeps = ProgressDeps & { backedUpTables: BackedUpTables; secrets?: SecretEncryption }

const ROUND_MS = 2000
const CONCURRENCY = 16
/** With many tables, the interval of the checks grows in whole seconds, so that it stays near this rate. */
const CHECKS_PER_SECOND = 50
/** While a key file and a table's record stay the same, their check is postponed by up to this long. */
const UNCHANGED_MS = 3600_000
/** A check that failed is repeated at least this often. */
const RETRY_MS = 10_000
/** Tables are served with the keys in memory while their provider is unreachable for up to this long. */
export const OUTAGE_MS = 5 * 60_000
/** Keys that nothing refers to are kept this long, or as long as NATS keeps changes (INV-E2). */
export const UNUSED_MS = 7 * 24 * 3600_000

/** The outcome of the last check of a table's key. Times are monotonic. `record` and `stamp` are what it has seen. */
type Check = { nextAt: number; failure?: string; failingSince?: number; record?: KeyRecord; stamp?: string }

/** What a round reads at most once, and only if a table needs it. */
type Round = {
  stamp?: string
  reports?: ReturnType<typeof readReports>
  nodesWithoutKey?: Promise<string[]>
  jobs?: Promise<JobSummary[]>
}

export class KeyManager implements BackgroundTask {
  readonly #deps: KeyManagerDeps
  readonly #users: KeyUsers
  readonly #periodic: Periodic
  readonly #checks = new Map<string, Check>()
  /** The tables that had no leader at their last failed check. */
  readonly #leaderless = new Set<string>()
  #backups: BackupEncryption | undefined

  constructor(deps: KeyManagerDeps) {
    const { clock, logger, encryption, backedUpTables } = deps
    this.#deps = deps
    this.#users = new KeyUsers(clock, backedUpTables)
    this.#periodic = new Periodic(
      clock,
      Math.min(ROUND_MS, encryption.settings.checkMs),
      () => this.reconcile(),
      error => this.#periodic.isStarted && logger.warn({ err: error }, 'managing the encryption keys failed; retrying'),
    )
  }

  async start(controller: Signal): Promise<void> {
    const signal = abortedWhen(() => this.#backups !== backups || controller.aborted)
    const backups: BackupEncryption = new BackupEncryption(this.#deps, signal)
    this.#backups = backups
    await Promise.all([this.#users.start(this.#deps.metadata), this.#deps.secrets?.start()])
    if (this.#backups !== backups) return
    this.#periodic.start()
    this.#periodic.runAfter(0)
  }

  stop(): void {
    this.#backups = undefined
    this.#periodic.stop()
    this.#users.stop()
    this.#deps.secrets?.stop()
    this.#checks.clear()
    this.#leaderless.clear()
  }

  async reconcile(): Promise<void> {
    const users = await this.#users.list()
    const problems: ServiceProblem[] = []
    const ofSecrets = async () => void problems.push(...((await this.#deps.secrets?.reconcile()) ?? []))
    const round: Round = { stamp: await this.#deps.encryption.wrapper.stamp() }
    const due = this.#dueUsers(users.values(), round)
    const ofTables = pLimit(CONCURRENCY).map(due, async user => {
      const problem = this.#periodic.isStarted && (await this.#reconcileTable(user, round))
      if (problem) problems.push(problem)
    })
    await Promise.all([ofTables, ofSecrets()])
    if (!this.#periodic.isStarted) return
    await this.#removeUnused(users)
    await saveProblems(this.#deps.metadata, problems)
  }

  /** Leaves out the tables whose key is complete and needs no check now. */
  #dueUsers(users: Iterable<KeyUser>, { stamp }: Round): KeyUser[] {
    const now = this.#deps.clock.monotonic()
    const due: KeyUser[] = []
    for (const user of users) {
      const record = this.#deps.encryption.records.get(user.tableId)
      const last = this.#checks.get(user.tableId)
      const isWell = record?.isComplete && !record.inaccessible && last && !last.failure
      const isSame = isWell && stamp !== undefined && last.stamp === stamp && last.record === record
      const nextAt = isWell ? last.nextAt + (isSame && !this.#isOld(record) ? UNCHANGED_MS : 0) : now
      if (now >= nextAt || (user.table && awaitsRotation(user.table, record!))) due.push(user)
    }
    return due
  }

  async #reconcileTable(user: KeyUser, round: Round): Promise<ServiceProblem | undefined> {
    const { encryption, metadata } = this.#deps
    const record = encryption.records.get(user.tableId)
    if (!record) {
      const nodes = await (round.nodesWithoutKey ??= nodesWithoutKey(metadata))
      if (nodes.length > 0) return waitingFor(nodes)
    }
    const { failure } = await this.#checkIfDue(user, record, round)
    if (record?.inaccessible) return keyInaccessible(user, record.inaccessible.reason)
    const progress = record?.isComplete === false && (await this.#followProgress(user, record, round))
    if (failure) return keyFailed(user, failure)
    return progress ? inProgress(user, progress) : undefined
  }

  async #checkIfDue(user: KeyUser, record: KeyRecord | undefined, { stamp }: Round): Promise<Check> {
    const { clock, encryption } = this.#deps
    const checkMs = Math.max(
      encryption.settings.checkMs,
      1000 * Math.floor(encryption.records.size / CHECKS_PER_SECOND),
    )
    const now = clock.monotonic()
    const last = this.#checks.get(user.tableId)
    const isRequested = user.table && record && !last?.failure && awaitsRotation(user.table, record)
    if (last && now < last.nextAt && !isRequested) return last
    const failingSince = last?.failingSince ?? now
    let check: Check = { nextAt: now + checkMs, record, stamp }
    try {
      if (record) await this.#checkAccess(user, record, now - failingSince)
      if (!record || (await this.#needsRotation(user, record))) await this.#rotate(user, record)
    } catch (error) {
      if (!(error instanceof KeyUnavailable)) throw error
      check = { nextAt: now + Math.min(checkMs, RETRY_MS), failure: error.message }
      if (!(error instanceof KeyRefused)) check.failingSince = failingSince
    }
    this.#checks.set(user.tableId, check)
    return check
  }

  /** Unwraps the table's keys, and marks the table as accessible or not. Errors: KeyUnavailable. */
  async #checkAccess({ tableId, name, table }: KeyUser, record: KeyRecord, failingMs: number): Promise<void> {
    const { encryption, clock, logger } = this.#deps
    await encryption.wrapper.unwrap(tableId, record.keys).catch(async (error: Error) => {
      if (record.inaccessible) throw error
      if (!(error instanceof KeyRefused) && failingMs < OUTAGE_MS && (await this.#isServed(table))) throw error
      logger.error({ table: name, reason: error.message }, "a table's encryption key is inaccessible; restore the key")
      await this.#update(tableId, record, { inaccessible: { since: clock.now(), reason: error.message } })
      throw error
    })
    this.#leaderless.delete(tableId)
    if (record.inaccessible) await this.#update(tableId, record, { inaccessible: undefined })
  }

  /** Whether some process still has the table's keys. One check without a leader may only have met a failover. */
  async #isServed(table: KeyUser['table']): Promise<boolean> {
    if (!table) return true
    const wasLeaderless = this.#leaderless.delete(table.id)
    if (await this.#deps.metadata.get(leaderKey(table.partitions[0]!.id))) return true
    this.#leaderless.add(table.id)
    return !wasLeaderless
  }

  #isOld({ isComplete, rotatedAt }: KeyRecord): boolean {
    const { encryption, clock } = this.#deps
    const { rotateMs } = encryption.settings
    return rotateMs !== undefined && isComplete && clock.now() - rotatedAt > rotateMs
  }

  async #needsRotation({ table }: KeyUser, record: KeyRecord): Promise<boolean> {
    const { encryption } = this.#deps
    if ((table && awaitsRotation(table, record)) || this.#isOld(record)) return true
    const { provider, name, version } = await encryption.wrapper.describe(record.requestedKey)
    const { master } = record.keys
    return provider !== master.provider || name !== master.name || version !== master.version
  }

  async #rotate({ tableId, name, table }: KeyUser, cached: KeyRecord | undefined): Promise<void> {
    const { encryption, logger } = this.#deps
    const stored = await encryption.read(tableId)
    if (stored?.record.keys.keyId !== cached?.keys.keyId) return
    const { requestedKey, requestedAt } = table ? keyRequestOf(table) : (cached ?? {})
    if (await encryption.rotate(tableId, stored, { requestedKey, requestedAt, isComplete: false }))
      logger.info({ table: name }, 'a table has a new data key; its data is encrypted in the background')
  }

  /** Returns the progress of background encryption, or marks it as complete. */
  async #followProgress({ tableId, table }: KeyUser, record: KeyRecord, round: Round): Promise<string | undefined> {
    const { keyId } = record.keys
    // Attempts at a final backup reuse object names, so those objects are not rewritten meanwhile.
    if (table?.farewell) return 'waiting for its final backup'
    const reportsOf = await (round.reports ??= readReports(this.#deps))
    const progress =
      replicaProgress(reportsOf(tableId), keyId) ??
      (await this.#jobProgress(tableId, round)) ??
      this.#backups?.progress(tableId, keyId)
    if (!this.#backups) return undefined
    if (progress === undefined) await this.#update(tableId, record, { isComplete: true, rewritten: undefined })
    return progress
  }

  /**
   * Returns what to wait for while the table has a parallel job. The job's detached stores may use an earlier key, and
   * other servers are still writing its objects.
   */
  async #jobProgress(tableId: string, round: Round): Promise<string | undefined> {
    const job = (await (round.jobs ??= listParallelJobs(this.#deps.metadata))).find(job => job.tableId === tableId)
    return job && `waiting for its ${job.kind}`
  }

  async #removeUnused(users: ReadonlyMap<string, KeyUser>): Promise<void> {
    const { encryption, clock } = this.#deps
    for (const [tableId, record] of encryption.records) {
      const { unusedSince } = record
      if (users.has(tableId)) {
        if (unusedSince !== undefined) await this.#update(tableId, record, { unusedSince: undefined })
      } else if (unusedSince === undefined) {
        this.#checks.delete(tableId)
        this.#users.invalidate()
        await this.#update(tableId, record, { unusedSince: clock.now() })
      } else if (passedTime(clock) - unusedSince > Math.max(UNUSED_MS, encryption.settings.changesMs ?? 0)) {
        const stored = await encryption.read(tableId)
        if (stored?.record.unusedSince === unusedSince) await encryption.write(tableId, stored, undefined)
      }
    }
  }

  /** Changes a record unless its keys were rotated since `cached`. After a conflict, a later round tries again. */
  async #update(tableId: string, cached: KeyRecord, change: Partial<KeyRecord>): Promise<void> {
    const { encryption } = this.#deps
    const stored = await encryption.read(tableId)
    if (stored?.record.keys.keyId === cached.keys.keyId)
      await encryption.write(tableId, stored, { ...stored.record, ...change })
  }
}
