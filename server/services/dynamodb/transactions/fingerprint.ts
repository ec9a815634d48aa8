/** Hashes a request to recognize retries with the same client token. The hash is stored, so it must not change. */
import { hash } from 'node:crypto'
import type { Slices } from '../items/slices.ts'

/** Returns the SHA-256 of a JSON value, independent of the order of object members. */
export function fingerprint(value: unknown): string {
  return hash('sha256', canonical(value), 'base64')
}

/** Returns the same hash as `fingerprint` for a list, and yields between large elements. */
export async function fingerprintInSlices(slices: Slices, list: unknown[]): Promise<string> {
  const texts = await slices.map(list, canonical, text => text.length)
  return hash('sha256', `[${texts.join()}]`, 'base64')
}

/** Recursion is safe because validation has bounded the depth. */
function canonical(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null'
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`
  const members = Object.entries(value).filter(([, member]) => member !== undefined)
  members.sort(([a], [b]) => (a < b ? -1 : 1))
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${canonical(member)}`).join()}}`
}
