import { readdirSync, readFileSync } from 'node:fs'
import { getPriority, platform, setPriority } from 'node:os'

/** Makes the calling thread yield to the others when cores are short. Each step of `niceness` costs about a fifth. */
export function lowerThreadPriority(niceness: number): void {
  try {
    // Only Linux keeps a priority for each thread.
    if (platform() === 'linux') setPriority(Math.min(19, getPriority() + niceness))
  } catch {
    // A sandbox may forbid it. The thread then works at the usual priority.
  }
}

/** Lowers the priority of the threads of this process whose name contains `name`. */
export function lowerPriorityOf(name: string, niceness: number): void {
  try {
    for (const id of readdirSync('/proc/self/task'))
      if (nameOf(id)?.includes(name)) setPriority(Number(id), Math.min(19, getPriority() + niceness))
  } catch {
    // Other systems lack these files, and a sandbox may forbid it. The threads then keep the usual priority.
  }
}

/** Returns undefined if the thread has ended. */
function nameOf(id: string): string | undefined {
  try {
    return readFileSync(`/proc/self/task/${id}/comm`, 'utf8')
  } catch {
    return undefined
  }
}
