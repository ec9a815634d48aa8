/** Tells whether a thread reads from a storage device. The function is self-contained, as base/threads/thread.ts requires. */

/**
 * Returns a function whose result grows when the calling thread reads from a storage device. Only Linux counts by
 * thread; elsewhere it is the count of the process.
 */
export function deviceReadCounter(): () => number {
  const { openSync, readSync } = process.getBuiltinModule('node:fs')
  const text = Buffer.alloc(256)
  let descriptor: number | null | undefined
  return () => {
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
}

/** The counter of the thread that has loaded this module. */
export const readByThisThread = deviceReadCounter()
