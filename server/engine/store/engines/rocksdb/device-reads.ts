/** Tells what a thread waits for. The function is self-contained, as base/threads/thread.ts requires. */

/** Returns the counters of the calling thread. Only Linux keeps them by thread. */
export function threadCounters() {
  const { openSync, readSync } = process.getBuiltinModule('node:fs')
  const text = Buffer.alloc(256)

  function counter(file: string, pattern: RegExp, otherwise: () => number): () => number {
    let descriptor: number | null | undefined
    return () => {
      try {
        if (descriptor === undefined) descriptor = openSync(`/proc/thread-self/${file}`, 'r')
      } catch {
        // This system has no such file.
        descriptor = null
      }
      if (descriptor === null) return otherwise()
      const length = readSync(descriptor, text, 0, text.length, 0)
      return Number(pattern.exec(text.toString('latin1', 0, length))?.[1] ?? 0)
    }
  }

  return {
    /** This grows when the thread reads from a storage device, or elsewhere when its process does. */
    deviceReads: counter('io', /\nread_bytes: (\d+)/, () => process.resourceUsage().fsRead),
    /** The nanoseconds for which the thread has waited for a CPU. */
    queuedNs: counter('schedstat', /^\d+ (\d+)/, () => 0),
  }
}

/** The counter of the thread that has loaded this module. */
export const readByThisThread = threadCounters().deviceReads
