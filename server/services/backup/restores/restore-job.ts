/** Fills restored tables from a backup or an archive, verifies their items, and then activates them. */

import type { Signal } from '../../../base/async/signal.ts'
import { Fill } from '../../../cluster/jobs/fill.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { problemEntry } from '../../../cluster/state/health/service-problems.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { isRestoring, type Restoring, type TableRecord } from '../../../data/model/table.ts'
import { itemDigest } from '../../../engine/detached/row-batch.ts'
import { TABLES } from '../../../ports/metadata/keys.ts'
import { DAY_MS } from '../archives/archives.ts'
import type { DepsWith } from '../deps.ts'
import { checkPartitions, loadTable, parallelismForLoad } from '../loading/load-table.ts'
import { countingParts, type Parallelism } from '../parallel/parallelism.ts'
import { itemsAt, type Moment, storedBytesOf } from '../snapshots/state.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { tableDigest } from './digest.ts'
import { untilIndexed } from './readiness.ts'
import { type MomentDeps, momentOf, type RestoreState, restoreSource } from './restore-source.ts'

type RestoreJobDeps = MomentDeps &
  DepsWith<'tables' | 'items' | 'leaders' | 'parallelism' | 'random' | 'realm' | 'logger'>

/** `table` has the partitions that were filled. */
type Restored = { table: TableRecord; matchedSource: boolean }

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
      const moment = await momentOf(filling, this.#deps, signal)
      const parallel = await parallelismForLoad(table, jobId(table), () => storedBytesOf(moment), this.#deps)
      await this.#activate(
        await (parallel
          ? this.#load(table, moment, parallel, signal, count)
          : this.#write(table, moment, signal, count)),
      )
    } catch (error) {
      if (!(error instanceof Damaged)) throw error
      logger.error(
        { err: error, table: qualifiedName(table) },
        'deleting a table that cannot be restored because its source is damaged',
      )
      await this.#report(table, `was deleted, because its source is damaged: ${error.message}`)
      await tables.delete(qualifiedName(table), current => {
        same(current, table)
        if (!current.filling) throw new Error(`the table ${table.name} was filled meanwhile`)
      })
    }
    await parallelism?.jobs.end(jobId(table))
  }

  async #load(
    table: TableRecord,
    moment: Moment,
    parallelism: Parallelism,
    signal: Signal,
    count: Count,
  ): Promise<Restored> {
    const loaded = await loadTable(
      {
        ...{ id: jobId(table), kind: 'restore', table, signal },
        isLocal: parallelism.hasOwnStore,
        source: () => restoreSource(moment, table, parallelism, signal),
        onProgress: countingParts(count),
        outcomeOf: (states: RestoreState[]) => String(states.reduce((sum, { digest }) => sum + BigInt(digest), 0n)),
      },
      { ...this.#deps, parallelism },
    )
    return { table: loaded.table, matchedSource: loaded.outcome === loaded.digest }
  }

  /** Writes the items through the leaders. After a crash, it writes all of them again. */
  async #write(table: TableRecord, moment: Moment, signal: Signal, count: Count): Promise<Restored> {
    const fill = new Fill(this.#deps, table, signal)
    let digest = 0n
    for await (const { item, json } of itemsAt(moment)) {
      signal.throwIfAborted()
      await fill.put(item, true)
      digest += itemDigest(json)
      count(1)
    }
    await fill.done()
    await untilIndexed(this.#deps, table, signal)
    return { table, matchedSource: digest === (await tableDigest(this.#deps, table, signal)) }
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

  async #activate({ table, matchedSource }: Restored): Promise<void> {
    const { tables, logger } = this.#deps
    if (!matchedSource) {
      logger.error({ table: qualifiedName(table) }, 'a restored table differs from its source; restore it again')
      await this.#report(table, 'differs from its source')
    }
    await tables.change(qualifiedName(table), current => {
      same(current, table)
      const { filling, ...filled } = current
      if (filling) checkPartitions(current, table)
      return filling ? { ...filled, matchedSource } : current
    })
  }
}

function jobId({ id }: TableRecord): string {
  return `restore/${id}`
}

/** Throws if the name now belongs to a different table. */
export function same(current: TableRecord, table: TableRecord): void {
  if (current.id !== table.id) throw new Error(`the table ${qualifiedName(table)} was replaced`)
}
