/** Identifies the files of the working tree by their content, so that a pass survives a commit or a rebase. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { lstatSync, readFileSync, readlinkSync } from 'node:fs'

/** The record of passes. Like all paths here, it is relative to the current folder, which is the repository's root. */
export const RECORD = 'scripts/release-check/passes.json'

const isCounted = (path: string): boolean => path !== '' && !path.endsWith('.md') && !path.startsWith(RECORD)

/**
 * Returns a digest of the tracked and the new files under these paths or git patterns, or of all files. It leaves out
 * Markdown and the record. It needs no history, but throws outside a git repository.
 */
export function digestOf(paths: readonly string[] = []): string {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...paths]
  const listed = execFileSync('git', args, { encoding: 'utf8', maxBuffer: 64 * 2 ** 20, stdio: 'pipe' }).split('\0')
  const hash = createHash('sha256')
  for (const path of [...new Set(listed)].filter(isCounted).sort()) {
    const stats = lstatSync(path, { throwIfNoEntry: false })
    // Git also lists deleted files until the deletion is staged, and lists a nested repository as a folder.
    if (!stats || stats.isDirectory()) continue
    const content = stats.isSymbolicLink() ? readlinkSync(path, 'buffer') : readFileSync(path)
    const isExecutable = (stats.mode & 0o100) !== 0
    hash.update(`${path}\0${isExecutable}\0${content.length}\0`).update(content)
  }
  return hash.digest('hex').slice(0, 16)
}
