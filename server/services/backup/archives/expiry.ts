/**
 * Removes what lies before an archive's recovery period. A round only takes it out of the record. Deleting the objects can
 * take long, and runs beside the rounds.
 */

import { withDescendants } from '../../../cluster/consumers/lineage.ts'
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { deleteAll, type ObjectStore } from '../../../ports/objects/objects.ts'
import { type ArchiveRecord, archiveKey } from '../records.ts'
import { folderOf, readManifest } from '../snapshots/manifest.ts'
import { segmentFolder, segmentNamed } from './archives.ts'

/** Drops the first `count` bases, and the partitions that were retired before the next one. Errors: Damaged. */
export async function expire(record: ArchiveRecord, count: number, objects: ObjectStore): Promise<void> {
  const { parts } = await readManifest(objects, record.bases[count]!.manifest)
  const { heirs = {} } = record
  const kept = withDescendants(
    parts.map(({ partition }) => partition),
    id => heirs[id],
  )
  const folders = record.bases.splice(0, count).map(({ manifest }) => folderOf(manifest))
  for (const partition of Object.keys(record.archived).filter(id => !kept.has(id))) {
    folders.push(segmentFolder(record, partition))
    delete record.archived[partition]
    delete heirs[partition]
    delete record.scopes?.[partition]
  }
  record.expired = [...(record.expired ?? []), ...folders]
}

/** Deletes the folders that a saved record names as expired, and the segments before its oldest base. */
export async function deleteExpired(saved: ArchiveRecord, metadata: Metadata, objects: ObjectStore): Promise<void> {
  const { expired: deleted = [], bases } = saved
  for (const folder of deleted) await deleteAll(objects, folder)
  for (const { partition, start } of (await readManifest(objects, bases[0]!.manifest)).parts) {
    const folder = segmentFolder(saved, partition)
    await deleteAll(objects, folder, name => (segmentNamed(name, folder)?.last ?? Number.POSITIVE_INFINITY) <= start)
  }
  await changeRecord<ArchiveRecord>(metadata, archiveKey(saved.tableId, saved.id), ({ expired = [], ...record }) => {
    const left = expired.filter(folder => !deleted.includes(folder))
    return left.length > 0 ? { ...record, expired: left } : record
  })
}
