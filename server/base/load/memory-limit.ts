import { totalmem } from 'node:os'

/** Returns the bytes of memory that this process may use: the limit of its container, or the machine's memory. */
export function memoryLimit(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem())
}
