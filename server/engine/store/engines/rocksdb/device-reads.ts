import { openSync, readSync } from 'node:fs'

const text = Buffer.alloc(256)
let descriptor: number | null | undefined

/**
 * Returns a number that grows when the calling thread reads from a storage device. Only Linux counts by thread;
 * elsewhere it is the count of the process.
 */
export function readByThisThread(): number {
  try {
    if (descriptor === undefined) descriptor = openSync('/proc/thread-self/io', 'r')
  } catch {
    // This system has no such file.
    descriptor = null
  }
  if (descriptor === null) return process.resourceUsage().fsRead
  const length = readSync(descriptor, text, 0, text.length, 0)
  return Number(/\nread_bytes: (\d+)/.exec(text.toString('latin1', 0, length))?.[1] ?? 0)
}
