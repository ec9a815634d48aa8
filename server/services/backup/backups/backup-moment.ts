import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { momentOfArchive } from '../archives/archives.ts'
import type { BackupRecord } from '../records.ts'
import { readManifest } from '../snapshots/manifest.ts'
import type { Moment } from '../snapshots/state.ts'

/** Returns the table that an AVAILABLE backup holds. Errors: Damaged; those of the store. */
export async function momentOfBackup(
  { metadata, objects }: { metadata: Metadata; objects: ObjectStore },
  { table, archive, createdAt, manifest: ref }: BackupRecord,
): Promise<Moment> {
  if (archive) return momentOfArchive({ metadata, objects }, { tableId: table.id, archive }, createdAt)
  const manifest = await readManifest(objects, ref!)
  return { objects, manifest, time: manifest.time }
}
