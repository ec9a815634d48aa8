import { hash } from 'node:crypto'

/** Returns the hash by which the next entry names this one. It covers all earlier entries, because each does the same. */
export function chainHash(bytes: Uint8Array): string {
  return hash('sha256', bytes, 'hex').slice(0, 32)
}
