/**
 * From format 6, an entry carries the images of its effects as the *cells* that the replicas store. The leader encodes
 * and encrypts each image once, and a follower stores the bytes without reading them.
 */
import type { Cipher } from '../../ports/encryption/data-key.ts'
import { contextOf, itemCell } from '../store/encryption.ts'
import type { Image } from '../store/rows.ts'

export function encodeCell(key: Uint8Array, { json, size }: Image, cipher: Cipher | undefined): Buffer {
  return cipher ? cipher.encrypt(json, contextOf(itemCell(undefined, key, size))) : Buffer.from(json)
}

/** The image is decoded when its JSON is first used. */
export function imageOfCell(key: Uint8Array, cell: Buffer, size: number, cipher: Cipher | undefined): Image {
  let json: string | undefined
  return {
    size,
    get json() {
      return (json ??= (cipher ? cipher.decrypt(cell, contextOf(itemCell(undefined, key, size))) : cell).toString())
    },
  }
}
