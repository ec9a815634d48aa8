import { stat } from 'node:fs/promises'
import { Periodic } from '../../base/async/periodic.ts'
import type { Clock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { readText } from '../../base/files/text-file.ts'
import type { Logger } from '../../base/logger.ts'

const POLL_MS = 500

/**
 * Calls `apply` with the contents of the files, now and after every change, and returns a function that stops it.
 * If a later `apply` throws, the error is logged once and the previous contents stay in force. The files are polled,
 * because Kubernetes updates a mounted Secret by swapping a symbolic link, which a watch on the file would miss.
 * Errors: FatalError.
 */
export async function watchFiles(
  { clock, logger }: { clock: Clock; logger: Logger },
  paths: string[],
  apply: (contents: string[]) => void,
): Promise<() => void> {
  const names = paths.join(', ')
  const load = async () => apply(await Promise.all(paths.map(readText)))
  let loaded = await versionOf(paths)
  let seen = loaded
  let failed = ''
  await load().catch(error => {
    throw new FatalError(`Cannot use ${names}: ${error.message}`)
  })

  async function reload(): Promise<void> {
    const previous = seen
    seen = await versionOf(paths)
    // A file must be unchanged for one interval, because half of a file can be valid and grant more than the whole.
    if (seen === loaded || seen !== previous) return
    const contents = await Promise.all(paths.map(readText))
    if (seen !== (await versionOf(paths))) return
    loaded = seen
    apply(contents)
    logger.info({}, `Reloaded ${names}`)
  }

  const polling = new Periodic(clock, POLL_MS, reload, error => {
    if (failed !== seen) logger.error({}, `Cannot use ${names}: ${error.message}. The previous contents stay in force.`)
    failed = seen
  })
  polling.start()
  return () => polling.stop()
}

async function versionOf(paths: string[]): Promise<string> {
  // A failure counts as a change, and the reload then reports its cause.
  const files = await Promise.all(paths.map(path => stat(path).catch(() => undefined)))
  return files.map(file => (file ? `${file.ino} ${file.size} ${file.ctimeMs}` : 'missing')).join()
}
