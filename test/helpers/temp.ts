/** Temporary folders that remove themselves. */
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'

export type TempFolder = { path: string; remove(): Promise<void> }

/** A new, empty folder; the caller removes it. */
export async function makeTempFolder(): Promise<TempFolder> {
  const path = await mkdtemp(join(tmpdir(), 'tavola-test-'))
  return { path, remove: () => rm(path, { recursive: true, force: true, maxRetries: 3 }) }
}

/** Returns a new, empty folder that is removed when the test ends. */
export async function tempFolder(t: ExecutionContext): Promise<string> {
  const { path, remove } = await makeTempFolder()
  t.teardown(remove)
  return path
}

/** Replaces the folder at `path` with a copy of `source`. */
export async function replaceFolder(path: string, source: string): Promise<void> {
  await rm(path, { recursive: true, force: true })
  await cp(source, path, { recursive: true })
}
