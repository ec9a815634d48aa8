/** Follows the background encryption of replicas, and does that of backups and archives. */

import { abortedWhen, type Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { Pacer } from '../../../base/load/pacer.ts'
import type { Logger } from '../../../base/logger.ts'
import type { EncryptedObjects } from '../../../ports/encryption/objects.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { PARTITIONS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { holdersOf, listNodes, parsePartition } from '../../state/records.ts'
import { askForReports, type ReplicaReport, type Reporters } from '../../state/reports/replica-reports.ts'

export type ProgressDeps = {
  metadata: Metadata
  encryption: TableKeys
  reporters: Reporters
  objects?: EncryptedObjects
  clock: Clock
  logger: Logger
}

/** The reports of each partition's replicas. A report is undefined if its node did not answer. */
export type TableReports = (ReplicaReport | undefined)[][]

type RewriteJob = { keyId: number; objects: number; isDone: boolean; failure?: string }

const RETRY_MS = 30_000
const SAVE_MS = 30_000
/**
 * Shorter pauses are skipped, because a timer after each small object would slow the work more than its rate limit
 * does.
 */
const LEAST_PAUSE_MS = 10

/** Asks all nodes, and returns a function that selects one table's reports. */
export async function readReports(deps: ProgressDeps): Promise<(tableId: string) => TableReports> {
  const { metadata, reporters, clock } = deps
  const partitions = (await metadata.list(PARTITIONS)).map(({ value }) => parsePartition(value))
  const nodes = await listNodes(metadata)
  const reports = await askForReports(reporters, nodes, clock)
  const byTable = Map.groupBy(partitions, ({ tableId }) => tableId)
  return tableId =>
    (byTable.get(tableId) ?? []).map(record => holdersOf(record).map(node => reports.get(node)?.get(record.id)))
}

/** Describes the progress of a table's replicas, or returns undefined if all have finished with the key `keyId`. */
export function replicaProgress(partitions: TableReports, keyId: number): string | undefined {
  let [replicas, finished, share] = [0, 0, 0]
  for (const reports of partitions) {
    const states = reports.map(report => (report?.encryption?.keyId === keyId ? report.encryption : undefined))
    // The replicas share one log. Only its latest leader is sure to know all entries and what was trimmed (INV-E7).
    const epoch = Math.max(...states.map(state => state?.epoch ?? 0))
    const isTrimmed = states.some(
      (state, at) => state?.phase === 'done' && state.epoch === epoch && reports[at]!.state === 'leading',
    )
    replicas += states.length
    if (isTrimmed) finished += states.filter(state => state?.phase === 'done' || state?.phase === 'log').length
    for (const state of states) share += state?.share ?? 0
  }
  if (finished === replicas) return undefined
  return `${Math.floor((100 * share) / replicas)}% of its items, ${finished} of ${replicas} replicas finished`
}

/** Encrypts the objects of one table at a time. The position is in the key record, where a retry or a new controller finds it. */
export class BackupEncryption {
  readonly #deps: ProgressDeps
  readonly #signal: Signal
  readonly #jobs = new Map<string, RewriteJob>()
  #queue: Promise<void> = Promise.resolve()

  constructor(deps: ProgressDeps, signal: Signal) {
    this.#deps = deps
    this.#signal = signal
  }

  /** Starts the work if necessary and describes its progress. Returns undefined when it is done. */
  progress(tableId: string, keyId: number): string | undefined {
    const { objects, clock, logger } = this.#deps
    if (!objects) return undefined
    const known = this.#jobs.get(tableId)
    if (known?.keyId === keyId)
      return known.isDone ? undefined : (known.failure ?? `${known.objects} backup objects finished`)
    const job: RewriteJob = { keyId, objects: 0, isDone: false }
    // Another controller or a newer key takes over.
    const signal = abortedWhen(() => this.#signal.aborted || this.#jobs.get(tableId) !== job)
    this.#jobs.set(tableId, job)
    this.#queue = this.#queue
      .then(() => this.#run(tableId, job, signal))
      .catch(error => {
        if (!signal.aborted) logger.warn({ err: error, tableId }, "encrypting a table's backups failed; retrying")
        job.failure = `its backups cannot be rewritten: ${error.message}`
        clock.after(RETRY_MS, () => this.#jobs.get(tableId) === job && this.#jobs.delete(tableId))
      })
    return this.progress(tableId, keyId)
  }

  async #run(tableId: string, job: RewriteJob, signal: Signal): Promise<void> {
    const { objects, encryption, clock } = this.#deps
    const unfinished = async () => {
      const stored = await encryption.read(tableId)
      return stored?.record.keys.keyId === job.keyId && !stored.record.isComplete ? stored : undefined
    }
    let rewritten = (await unfinished())?.record.rewritten
    let savedAt = clock.monotonic()
    // After a conflict, the next call saves the position.
    const save = async () => {
      const stored = await unfinished()
      if (stored && stored.record.rewritten?.last !== rewritten?.last)
        await encryption.write(tableId, stored, { ...stored.record, rewritten })
      savedAt = clock.monotonic()
    }
    job.objects = rewritten?.objects ?? 0
    const pacer = new Pacer(clock, encryption.settings.bytesPerSecond)
    try {
      for await (const { name, size } of objects!.reencrypt(tableId, job.keyId, signal, rewritten?.last)) {
        signal.throwIfAborted()
        rewritten = { last: name, objects: ++job.objects }
        if (clock.monotonic() - savedAt >= SAVE_MS) await save()
        if (pacer.charge(size) >= LEAST_PAUSE_MS) await sleep(clock, pacer.waitMs)
      }
    } catch (error) {
      if (!signal.aborted) await save()
      throw error
    }
    job.isDone = true
  }
}
