/** Warms the page cache and measures disk reads. */
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'

const PIECE_BYTES = 4 * 1024 * 1024

/** Reads all files of a folder, so that the system has them in memory if there is room. */
export async function readAll(folder: string): Promise<void> {
  const piece = Buffer.allocUnsafe(PIECE_BYTES)
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    // The running server may delete log files meanwhile.
    const file = await open(join(entry.parentPath, entry.name)).catch(() => undefined)
    if (!file) continue
    try {
      while ((await file.read(piece, 0, piece.length)).bytesRead > 0);
    } finally {
      await file.close()
    }
  }
}

/** Locks the stores of a folder in memory until this process ends. It needs vmtouch, and usually root. */
export function lockAll(folder: string): void {
  const pidFile = join(folder, 'vmtouch.pid')
  const files = globSync(join(folder, '**', '*.{sst,blob,db}'))
  execFileSync('vmtouch', ['-q', '-dlw', '-m', '1000G', '-P', pidFile, ...files], { stdio: 'inherit' })
  const pid = Number(readFileSync(pidFile, 'utf8'))
  process.once('exit', () => process.kill(pid))
}

/** Returns the MB (10^6 bytes) that a process has read from the disk, if the system reports it. */
export function fetchedMb(pid: number): number | undefined {
  try {
    const bytes = /^read_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]
    return bytes === undefined ? undefined : Number(bytes) / 1e6
  } catch {
    return undefined
  }
}
