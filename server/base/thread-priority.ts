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
