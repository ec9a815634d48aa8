/** Fills restored tables from a backup or an archive, verifies their items, and then activates them. */

import type { Signal } from '../../../base/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import { Fill } from '../../../cluster/jobs/fill.ts'
import type { Count, JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { allRecords } from '../../../cluster/state/database.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { isRestoring, type Restoring, type TableRecord } from '../../../data/model/table.ts'
import { TABLES } from '../../../ports/metadata/keys.ts'
import { momentOfArchive } from '../archives/archives.ts'
import type { DepsWith } from '../deps.ts'
import type { BackupRecord } from '../records.ts'
import { readManifest } from '../snapshots/snapshot.ts'
import { itemsAt, type Moment, withKeyring } from '../snapshots/state.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { itemDigest, tableDigest } from './digest.ts'
import { untilIndexed } from './readiness.ts'

type RestoreJobDeps = DepsWith<'tables' | 'items' | 'objects' | 'storeAt' | 'encryption' | 'logger'>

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
        key: `restore/${table.id}`,
        job: { kind: 'restore', table: qualifiedName(table) },
        run: (signal, count) => this.#restore(table, filling, signal, count),
      }
    })
  }

  /** A restore is idempotent and starts again after a crash. If its source is damaged, the table is deleted. */
  async #restore(table: TableRecord, filling: Restoring, signal: Signal, count: Count): Promise<void> {
    const { tables, logger } = this.#deps
    const current = await tables.latest(qualifiedName(table))
    // Another process has filled it, and its users may have changed it since.
    if (current?.id !== table.id || !current.filling) return
    let digest = 0n
    try {
      const fill = new Fill(this.#deps, table, signal)
      const moment = await withKeyring(await this.#moment(filling, signal), this.#deps.encryption)
      for await (const json of itemsAt(moment)) {
        if (signal.aborted) return
        await fill.put(parseJson<Item>(json), true)
        digest += itemDigest(json)
        count(1)
      }
      await fill.done()
    } catch (error) {
      if (!(error instanceof Damaged)) throw error
      logger.error(
        { err: error, table: qualifiedName(table) },
        'deleting a table that cannot be restored because its source is damaged',
      )
      await tables.delete(qualifiedName(table), current => same(current, table))
      return
    }
    await untilIndexed(this.#deps, table, signal)
    await this.#activate(table, digest === (await tableDigest(this.#deps, table, signal)))
  }

  async #activate(table: TableRecord, matchedSource: boolean): Promise<void> {
    const { tables, logger } = this.#deps
    if (!matchedSource)
      logger.error({ table: qualifiedName(table) }, 'a restored table differs from its source; restore it again')
    await tables.change(qualifiedName(table), current => {
      same(current, table)
      const { filling: _, ...filled } = current
      return current.filling ? { ...filled, matchedSource } : current
    })
  }

  async #moment(filling: Restoring, signal: Signal): Promise<Moment> {
    const { metadata } = this.#deps
    const objects = cancellableStore(filling.store ? this.#deps.storeAt!(filling.store) : this.#deps.objects, signal)
    if (filling.kind === 'archive') return momentOfArchive({ metadata, objects }, filling, filling.time)
    const entry = await metadata.get(filling.key)
    const record = entry && (JSON.parse(entry.value) as BackupRecord)
    if (!record?.manifest) throw new Damaged(`the backup ${filling.key} is gone`)
    const manifest = await readManifest(objects, record.manifest)
    return { objects, manifest, time: manifest.time }
  }
}

/** Throws if the name now belongs to a different table. */
export function same(current: TableRecord, table: TableRecord): void {
  if (current.id !== table.id) throw new Error(`the table ${qualifiedName(table)} was replaced`)
}
