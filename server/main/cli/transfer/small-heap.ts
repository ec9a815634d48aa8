/**
 * Keeps the memory of a command small. On a large machine, V8 lets a program that streams data fill 128 MB of young
 * objects and several times its live data with old ones. The flag for the young size works only before V8 starts.
 */
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** With less, the requests in flight outlive two collections, and the command needs more CPU. */
const YOUNG_BYTES = 32 * 1024 * 1024
const CHECK_MS = 20

export function keepHeapSmall(): void {
  setFlagsFromString('--heap-growing-percent=100')
  const timer = setInterval(() => {
    const young = getHeapSpaceStatistics().find(space => space.space_name === 'new_space')
    if (young && young.space_size < YOUNG_BYTES) return
    setFlagsFromString('--semi-space-growth-factor=1')
    clearInterval(timer)
  }, CHECK_MS).unref()
}
