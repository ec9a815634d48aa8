/** Stores objects compressed, and verifies their SHA-256 when they are read. */

import { hash } from 'node:crypto'
import { promisify } from 'node:util'
import { zstdCompress } from 'node:zlib'
import { decompressWhole, Undecodable } from '../../../base/files/decompress.ts'
import { parseJson } from '../../../data/model/json.ts'
import { NotAuthentic } from '../../../ports/encryption/errors.ts'
import { getWhole, ObjectMissing, type ObjectStore } from '../../../ports/objects/objects.ts'

/** A reference to an object, with its size and checksum before any encryption. */
export type ObjectRef = { name: string; size: number; sha256: string }

type ObjectName = Omit<ObjectRef, 'size'>

/** An object of a backup or archive is missing or altered. */
export class Damaged extends Error {
  override name = 'Damaged'
}

/** `nameOf` may put the hash into the name. */
export async function putVerified(
  objects: ObjectStore,
  nameOf: string | ((sha256: string) => string),
  bytes: Uint8Array,
): Promise<ObjectRef> {
  const stored = await promisify(zstdCompress)(bytes)
  const sha256 = hash('sha256', stored, 'hex')
  const name = typeof nameOf === 'string' ? nameOf : nameOf(sha256)
  await objects.put(name, stored)
  return { name, size: stored.length, sha256 }
}

export function putJson(
  objects: ObjectStore,
  nameOf: Parameters<typeof putVerified>[1],
  value: unknown,
): Promise<ObjectRef> {
  return putVerified(objects, nameOf, Buffer.from(JSON.stringify(value)))
}

/** Errors: Damaged. */
export async function getJson<T>(objects: ObjectStore, ref: ObjectName): Promise<T> {
  return parseJson<T>((await getVerified(objects, ref)).toString())
}

/** Errors: Damaged. */
export async function getVerified(objects: ObjectStore, ref: ObjectName): Promise<Buffer> {
  return decompressWhole(await getIntact(objects, ref), 'ZSTD').catch(error => {
    throw error instanceof Undecodable ? new Damaged(`the object ${ref.name} cannot be read: ${error.message}`) : error
  })
}

/** Returns the verified bytes without decompressing them. Errors: Damaged. */
export async function getIntact(objects: ObjectStore, { name, sha256 }: ObjectName): Promise<Buffer> {
  const stored = await getWhole(objects, name).catch(error => {
    if (error instanceof NotAuthentic) throw new Damaged(`the object ${name} is not what was written: ${error.message}`)
    throw error instanceof ObjectMissing ? new Damaged(`the object ${name} is missing`) : error
  })
  if (hash('sha256', stored, 'hex') !== sha256) {
    throw new Damaged(`the object ${name} is not what was written`)
  }
  return stored
}
