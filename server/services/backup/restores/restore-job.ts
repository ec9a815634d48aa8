/** Fills restored tables from a backup or an archive, verifies their items, and then activates them. */

import type { Signal } from '../../../base/async/signal.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { problemEntry } from '../../../cluster/state/health/service-problems.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { isRestoring, type Restoring, type TableRecord } from '../../../data/model/table.ts'
import { TABLES } from '../../../ports/metadata/keys.ts'
import { DAY_MS } from '../archives/archives.ts'
import type { DepsWith } from '../deps.ts'
import { tableDigest } from '../loading/leader-writer.ts'
import { type LoadDeps, loadTable } from '../loading/load-table.ts'
import { deleteUnfilled, endFilling } from '../loading/readiness.ts'
import { countingParts } from '../parallel/parallelism.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { type MomentDeps, momentOf, type RestoreState, restoreSource } from './restore-source.ts'

type RestoreJobDeps = MomentDeps & LoadDeps & DepsWith<'logger'>

export class RestoreJob implements JobSource {
  readonly watched = [TABLES]
  readonly #deps: RestoreJobDeps

  constructor(deps: RestoreJobDeps) {
    this.#deps = deps
  }

  async tasks(): Promise<Task[]> {
    const { tables } = this.#deps
    const all = allRecords(tables).filter(({ filling }) => filling)
    return all.flatMap(table => {
      const { filling } = table
      if (table.status !== 'CREATING' || !isRestoring(filling)) return []
      return {
        key: jobId(table),
        job: { kind: 'restore', table: qualifiedName(table) },
        run: (signal, count) => this.#restore(table, filling, signal, count),
      }
    })
  }

  /** If the source is damaged, the table is deleted. */
  async #restore(cached: TableRecord, filling: Restoring, signal: Signal, count: Count): Promise<void> {
    const { tables, logger, parallelism } = this.#deps
    const table = await tables.latest(qualifiedName(cached))
    // Another process has filled it, and its users may have changed it since.
    if (table?.id !== cached.id || !table.filling) return
    try {
      await this.#fill(table, filling, signal, count)
    } catch (error) {
      if (!(error instanceof Damaged)) throw error
      logger.error(
        { err: error, table: qualifiedName(table) },
        'deleting a table that cannot be restored because its source is damaged',
      )
      await this.#report(table, `was deleted, because its source is damaged: ${error.message}`)
      await deleteUnfilled(tables, table)
    }
    await parallelism.jobs.end(jobId(table))
  }

  async #fill(empty: TableRecord, filling: Restoring, signal: Signal, count: Count): Promise<void> {
    const deps = this.#deps
    const { table, outcome, digest } = await loadTable(
      {
        ...{ id: jobId(empty), kind: 'restore', table: empty, signal },
        isLocal: deps.parallelism.hasOwnStore,
        async source() {
          const moment = await momentOf(filling, deps, signal)
          return restoreSource(
            moment,
            await unlockedSchemaOf(empty, deps.encryption),
            deps.parallelism.onThread,
            signal,
          )
        },
        onProgress: countingParts(count),
        outcomeOf: (states: RestoreState[]) => String(states.reduce((sum, { digest }) => sum + BigInt(digest), 0n)),
      },
      deps,
    )
    const matchedSource = outcome === (digest ?? String(await tableDigest(deps, table, signal)))
    if (!matchedSource) {
      deps.logger.error({ table: qualifiedName(table) }, 'a restored table differs from its source; restore it again')
      await this.#report(table, 'differs from its source')
    }
    await endFilling(deps.tables, table, { matchedSource })
  }

  /** DynamoDB has no status for a failed restore, so the cluster status shows it for a day. */
  async #report(record: TableRecord, outcome: string): Promise<void> {
    const { metadata, clock } = this.#deps
    const table = qualifiedName(record)
    const what = `the restored table ${table} ${outcome}`
    const doing = 'check the backup store, and restore the table again, or from another backup or time'
    const entry = problemEntry({
      reason: 'BackupFailed',
      table,
      level: 'note',
      what,
      doing,
      expiresAt: clock.now() + DAY_MS,
    })
    await metadata.commit({ guards: [], puts: [entry] })
  }
}

function jobId({ id }: TableRecord): string {
  return `restore/${id}`
}
