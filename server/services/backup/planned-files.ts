/**
 * Compares the files that a job has planned to read with those that it gets.
 *
 * INV-B8  A job succeeds only if it has consumed exactly the files and bytes that it planned.
 */
import { hash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import type { ObjectEntry, ObjectStore } from '../../ports/objects/objects.ts'

/** The files of an import or a bulk put are not those with which it began. */
export class InputChanged extends Error {
  override name = 'InputChanged'
}

/** Stands for a set of files. The digest is a sum over their names and versions, so their order does not matter. */
export type Inventory = { files: number; bytes: number; digest: string }

export const NO_FILES: Inventory = { files: 0, bytes: 0, digest: '0' }

const FILES_PER_TURN = 1000

/** Yields the files, and lets requests run in between. */
export async function* inTurns(files: ObjectEntry[]): AsyncGenerator<ObjectEntry> {
  for (const [at, file] of files.entries()) {
    if (at > 0 && at % FILES_PER_TURN === 0) await setImmediate()
    yield file
  }
}

export async function inventoryOf(files: ObjectEntry[]): Promise<Inventory> {
  let inventory = NO_FILES
  for await (const file of inTurns(files)) inventory = withFile(inventory, file)
  return inventory
}

export function withFile(inventory: Inventory, { name, size, etag }: ObjectEntry): Inventory {
  const digest = `0x${hash('sha256', JSON.stringify([name, size, etag])).slice(0, 32)}`
  return sumOf(inventory, { files: 1, bytes: size, digest })
}

export function sumOf(a: Inventory, b: Inventory): Inventory {
  return { files: a.files + b.files, bytes: a.bytes + b.bytes, digest: String(BigInt(a.digest) + BigInt(b.digest)) }
}

/** Errors: InputChanged. */
export function checkInventory({ files, bytes, digest }: Inventory, found: Inventory): void {
  if (files !== found.files) throw new InputChanged(`The number of files is ${found.files} instead of ${files}.`)
  if (bytes !== found.bytes) throw new InputChanged(`The files have ${found.bytes} bytes instead of ${bytes}.`)
  if (digest !== found.digest) throw new InputChanged('A file was replaced or renamed.')
}

/** Yields a file, and ends only if it has its listed size. Errors: InputChanged; those of the bucket. */
export async function* plannedBytes(bucket: ObjectStore, { name, size }: ObjectEntry): AsyncGenerator<Uint8Array> {
  let read = 0
  for await (const piece of bucket.get(name)) {
    read += piece.length
    if (read > size) throw new InputChanged(`${name} has more than the ${size} bytes that were listed.`)
    yield piece
  }
  if (read < size) throw new InputChanged(`${name} has ${read} of the ${size} bytes that were listed.`)
}

/**
 * Checks that no planned file was replaced. It runs after all files were read, so added and removed files no longer
 * matter. Errors: InputChanged; those of the bucket.
 */
export async function checkNotReplaced(bucket: ObjectStore, prefix: string, files: ObjectEntry[]): Promise<void> {
  const planned = new Map<string, string | undefined>()
  for await (const { name, etag } of inTurns(files)) planned.set(name, etag)
  for await (const { name, etag } of bucket.list(prefix, true))
    if (planned.has(name) && planned.get(name) !== etag) throw new InputChanged(`${name} was replaced.`)
}
