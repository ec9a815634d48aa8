/**
 * Keeps flushes and compactions from flooding the disk's queue. RocksDB writes a file of up to 64 MiB into the system's
 * cache and then syncs it at once, and every other read and write of the disk waits behind that. The binding has neither
 * a rate limit nor incremental syncs.
 *
 * A large database's folder therefore gets Linux's attribute for synchronous updates, which new files inherit. RocksDB's
 * threads then wait for each megabyte that they write. The attribute is removed again from each write-ahead log, whose
 * commits need no sync. Nothing but latency depends on it.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import type { Logger } from '../../../../base/logger.ts'
import type { Handle } from './handle.ts'

/** The files of a smaller database are too small to cause a long wait. */
const FROM_BYTES = 32 * 1024 * 1024
const CHECK_MS = 500

/**
 * Node.js cannot set attributes. One shell runs all commands, because each start of a program would stop this process
 * while its memory map is copied. The shell ends with its input. A folder or a log may have been deleted meanwhile.
 */
const SCRIPT = `
while IFS= read -r folder; do
  chattr +S -- "$folder" || { [ ! -d "$folder" ] && continue; } || exit 1
  chattr -S -- "$folder"/*.log 2>/dev/null
done
exit 0`

export class WritePacing {
  readonly #logger: Logger
  /** The version changes with each flush and compaction, and so with each new write-ahead log. */
  readonly #checked = new WeakMap<Handle, { at: number; version: number }>()
  #shell: ChildProcessWithoutNullStreams | undefined
  #isAvailable = process.platform === 'linux'

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** Call this after each commit to a database of `bytes`. */
  committed(handle: Handle, bytes: number): void {
    if (!this.#isAvailable || bytes < FROM_BYTES) return
    const [at, before] = [performance.now(), this.#checked.get(handle)]
    if (before && at - before.at < CHECK_MS) return
    const version = handle.property('current-super-version-number')
    this.#checked.set(handle, { at, version })
    const { folder } = handle.opening
    if (version === before?.version || folder.includes('\n')) return
    try {
      this.#shell ??= this.#start()
      this.#shell.stdin.write(`${folder}\n`)
    } catch (error) {
      this.#giveUp((error as Error).message)
    }
  }

  close(): void {
    this.#isAvailable = false
    this.#shell?.stdin.end()
  }

  #start(): ChildProcessWithoutNullStreams {
    const shell = spawn('sh', ['-c', SCRIPT])
    shell.on('error', error => this.#giveUp(error.message))
    let complaint = ''
    shell.stderr.on('data', text => (complaint = String(text).trim()))
    // The end of the shell is reported below.
    shell.stdin.on('error', () => {})
    shell.on('close', code => (code === 1 ? this.#giveUp(complaint) : (this.#shell = undefined)))
    for (const part of [shell, shell.stdin, shell.stdout, shell.stderr]) (part as Socket).unref()
    return shell
  }

  #giveUp(reason: string): void {
    if (this.#isAvailable)
      this.#logger.warn({ reason }, 'compactions cannot be paced, so they may delay requests on a slow disk')
    this.#isAvailable = false
  }
}
