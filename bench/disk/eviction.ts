/** Keeps a table uncached. Without this, a fast database would have read most of it into memory within seconds. */

import { launch } from '../../scripts/process.ts'
import type { Volume } from './volume.ts'

const CHECK_MS = 50

/**
 * For each line of input, this script drops the folder's large files from the system's cache. It spares the logs,
 * whose pages a real cache would keep because they are recent. The script waits in its own process, because starting
 * one would delay the load generator.
 */
const EVICTOR = `
cd "$0" || exit
while read -r _; do
  find . -type f -size +1M ! -path '*wal*' ! -path '*/log/*' ! -path './nats/*' \\
    -exec dd if={} iflag=nocache count=0 status=none ';'
done`

/** Evicts the volume's files whenever this many MiB have been read from its device. Returns a function that stops. */
export function limitCache(volume: Volume, mebibytes: number): () => Promise<void> {
  const { child, exit } = launch(['sh', '-c', EVICTOR, volume.folder], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  let evictedAtKb = 0
  const timer = setInterval(() => {
    const { readKb } = volume.counts()
    if (readKb - evictedAtKb < mebibytes * 1024) return
    evictedAtKb = readKb
    child.stdin!.write('\n')
  }, CHECK_MS)
  return async () => {
    clearInterval(timer)
    child.stdin!.end()
    await exit
  }
}
