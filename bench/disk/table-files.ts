/** Observes compactions from outside. They are the only reason why RocksDB deletes a table file. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** The sizes of the files by their paths. */
export type TableFiles = Map<string, number>

export function tableFilesIn(folder: string): TableFiles {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(path => path.endsWith('.sst'))
  return new Map(paths.map(path => [path, statSync(join(folder, path), { throwIfNoEntry: false })?.size ?? 0]))
}

/** This is a lower bound, because a file can come and go between the two times. */
export function compactedBytes(before: TableFiles, after: TableFiles): number {
  return [...before].reduce((sum, [path, bytes]) => (after.has(path) ? sum : sum + bytes), 0)
}
