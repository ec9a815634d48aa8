/**
 * Registers the backups of a lost installation from their manifests in the store. It runs only on request, because an
 * installation may delete or encrypt every backup that it has a record of.
 */

import { hash } from 'node:crypto'
import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { JobSource, Task } from '../../../cluster/jobs/job-runner.ts'
import { accountOf, qualifiedName } from '../../../data/model/account.ts'
import { BACKUPS } from '../../../ports/metadata/keys.ts'
import { getWhole, listSorted, type ObjectStore } from '../../../ports/objects/objects.ts'
import type { DepsWith } from '../deps.ts'
import { type BackupRecord, backupKey, backupObjects } from '../records.ts'
import { bytesOf, checkPresent, readManifest } from '../snapshots/manifest.ts'
import { Damaged } from '../snapshots/verified-objects.ts'

type AdoptionJobDeps = DepsWith<'objects' | 'realm' | 'logger'>

/** The groups are the backup's folder and its id. Each attempt at an on-demand backup has a folder of its own. */
const MANIFEST_NAME = /^(backups\/[^/]+\/(\d{14}-[0-9a-f]{8})\/)(?:\d+\/)?manifest\.zst$/
/** A search lists the whole store, so a failed one is not repeated at once. */
const RETRY_MS = 60_000

export class AdoptionJob implements JobSource {
  readonly #deps: AdoptionJobDeps
  #dueAt = Number.NEGATIVE_INFINITY

  constructor(deps: AdoptionJobDeps) {
    this.#deps = deps
  }

  async tasks(): Promise<Task[]> {
    const { clock } = this.#deps
    const run = async (signal: Signal) => {
      const isComplete = await this.#adoptAll(signal).finally(() => (this.#dueAt = clock.monotonic() + RETRY_MS))
      if (isComplete) this.#dueAt = Number.POSITIVE_INFINITY
    }
    return clock.monotonic() < this.#dueAt ? [] : [{ key: 'adoption', run }]
  }

  /** Returns false if a backup could not be read and may become readable, for example when its key is added. */
  async #adoptAll(signal: Signal): Promise<boolean> {
    const { metadata, logger } = this.#deps
    const objects = cancellableStore(this.#deps.objects, signal)
    const known = new Set((await metadata.list(BACKUPS)).map(({ value }) => backupObjects(JSON.parse(value))))
    let isComplete = true
    for (const { name } of await listSorted(objects, 'backups/', ({ name }) => MANIFEST_NAME.test(name))) {
      const [, folder, id] = MANIFEST_NAME.exec(name) ?? []
      if (folder === undefined || known.has(folder)) continue
      try {
        await this.#register(await recordOf(objects, name, id!))
        known.add(folder)
      } catch (error) {
        signal.throwIfAborted()
        isComplete &&= error instanceof Damaged
        logger.warn({ err: error, manifest: name }, 'a backup in the store cannot be adopted')
      }
    }
    return isComplete
  }

  async #register(record: BackupRecord): Promise<void> {
    const { metadata, realm, logger } = this.#deps
    const { table, id } = record
    const key = backupKey({ ...realm, account: accountOf(table) }, table.name, id)
    if (await metadata.commit({ guards: [{ key, version: 0 }], puts: [{ key, value: JSON.stringify(record) }] }))
      logger.info({ table: qualifiedName(table), backup: id }, 'a backup in the store was adopted')
  }
}

/** A manifest lacks the backup's name. Errors: Damaged; those of the store. */
async function recordOf(objects: ObjectStore, name: string, id: string): Promise<BackupRecord> {
  const stored = await getWhole(objects, name)
  const ref = { name, size: stored.length, sha256: hash('sha256', stored, 'hex') }
  const manifest = await readManifest(objects, ref)
  // The lost installation may have been in the middle of deleting the backup.
  await checkPresent(objects, { manifest, ref })
  const { farewell: _, ...table } = manifest.table
  return {
    id,
    name: `adopted-${id}`,
    type: 'USER',
    status: 'AVAILABLE',
    createdAt: Number.parseInt(id, 10),
    table,
    statistics: manifest.statistics ?? { items: 0, bytes: bytesOf(manifest) },
    manifest: ref,
  }
}
