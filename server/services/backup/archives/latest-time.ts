/** Reads archive records. The latest restorable time of an idle one is in a key that it shares; see `idle-archives.ts`. */

import { ARCHIVE_TIMES, ARCHIVES } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { ArchiveRecord } from '../records.ts'

/** The result names no shared time, and has its value in `latest`. */
export async function readArchive(
  metadata: Pick<Metadata, 'get'>,
  key: string,
): Promise<{ record: ArchiveRecord; version: number } | undefined> {
  for (let entry = await metadata.get(key); entry; ) {
    const { version } = entry
    const record = JSON.parse(entry.value) as ArchiveRecord
    if (record.idleIn === undefined) return { record, version }
    const time = await metadata.get(ARCHIVE_TIMES + record.idleIn)
    // The time counts only if the record still names it.
    entry = await metadata.get(key)
    if (entry?.version === version) return { record: withSharedTime(record, () => time?.value), version }
  }
  return undefined
}

/** Works like `readArchive` for all archives, by their keys. */
export async function listArchives(metadata: Pick<Metadata, 'list'>): Promise<Map<string, ArchiveRecord>> {
  // The times are read first, because a record that stops naming one must not get its later values.
  const times = new Map((await metadata.list(ARCHIVE_TIMES)).map(({ key, value }) => [key, value]))
  const entries = await metadata.list(ARCHIVES)
  return new Map(entries.map(({ key, value }) => [key, withSharedTime(JSON.parse(value), key => times.get(key))]))
}

/** `valueAt` returns the value of a key, from the same state of the metadata as the record or an earlier one. */
export function withSharedTime(
  { idleIn, ...record }: ArchiveRecord,
  valueAt: (key: string) => string | undefined,
): ArchiveRecord {
  if (idleIn === undefined) return record
  return { ...record, latest: Math.max(record.latest, Number(valueAt(ARCHIVE_TIMES + idleIn) ?? 0)) }
}
