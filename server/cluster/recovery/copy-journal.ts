/**
 * The file in which a storage node keeps its copy. Each line has a checksum and the JSON of the records that have changed,
 * with null for a deletion. The lines before a damaged one are therefore an earlier state of the metadata.
 */

import { crc32 } from 'node:zlib'
import type { CopiedRecord, MetadataCopy } from '../state/installation/recovery-calls.ts'

/** Changes are durable when they resolve. */
export interface JournalFile {
  /** Returns an empty text if the file does not exist. */
  read(): Promise<string>
  append(text: string): Promise<void>
  replace(text: string): Promise<void>
  /** Keeps the file under another name. */
  setAside(): Promise<void>
}

type Line = Omit<MetadataCopy, 'records'> & { records: Record<string, CopiedRecord | null> }

/** Returns a line with the present state of these keys. */
export function journalLine(copy: MetadataCopy, keys: Iterable<string>): string {
  const records = Object.fromEntries([...keys].map(key => [key, copy.records[key] ?? null]))
  const json = JSON.stringify({ ...copy, records } satisfies Line)
  return `${crc32(json)} ${json}\n`
}

export function parseJournal(text: string): MetadataCopy | undefined {
  const records: MetadataCopy['records'] = {}
  let copy: MetadataCopy | undefined
  for (const checked of text.split('\n')) {
    const json = checked.slice(checked.indexOf(' ') + 1)
    if (checked !== `${crc32(json)} ${json}`) break
    const line = JSON.parse(json) as Line
    for (const [key, record] of Object.entries(line.records)) {
      if (record) records[key] = record
      else delete records[key]
    }
    copy = { ...line, records }
  }
  return copy
}
