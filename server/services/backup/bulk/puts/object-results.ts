/** Keeps the results of a bulk put's finished input objects, in pages, so that a checkpoint does not write all of them. */
import { BULK_OBJECTS } from '../../../../ports/metadata/keys.ts'
import type { Commit, Metadata, MetadataEntry } from '../../../../ports/metadata/metadata.ts'
import type { PutRecord } from './records.ts'

/** The number of records that were read from an input object, and whether that was all of them. */
export type ObjectResult = [records: number, isComplete: boolean]

const PAGE = 1000

export function storedPages(metadata: Metadata, { id }: PutRecord): Promise<MetadataEntry[]> {
  return metadata.list(`${BULK_OBJECTS}${id}/`)
}

/** Returns the pages with the results that the record's checkpoint does not cover. */
export function unsavedPages({ id, checkpoint: { object: saved } }: PutRecord, results: ObjectResult[]) {
  const puts: Commit['puts'] = []
  for (let first = saved - (saved % PAGE); results.length > saved && first < results.length; first += PAGE) {
    const key = `${BULK_OBJECTS}${id}/${String(first).padStart(5, '0')}`
    puts.push({ key, value: JSON.stringify(results.slice(first, first + PAGE)) })
  }
  return puts
}
