/**
 * AEGIS-256 from libsodium. Node's AES-GCM makes an object for each message, which costs several times as much as
 * decrypting a row of 1 KB.
 */
import { getFips } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

export const AEGIS_TAG_BYTES = 32

type Bytes = Uint8Array
type Sodium = {
  crypto_aead_aegis256_encrypt(out: Bytes, message: Bytes, context: Bytes, unused: null, nonce: Bytes, key: Bytes): void
  crypto_aead_aegis256_decrypt(out: Bytes, unused: null, sealed: Bytes, context: Bytes, nonce: Bytes, key: Bytes): void
}

let sodium: Sodium | undefined
let isSuitable: boolean | undefined

/** The library is loaded when it is first needed, because most commands never use it. */
export function aegis(): Sodium {
  return (sodium ??= createRequire(import.meta.url)('sodium-native') as Sodium)
}

/** AEGIS is not approved under FIPS 140, and is slow without AES instructions. Every process can still read it. */
export function mayWriteAegis(): boolean {
  return (isSuitable ??= !getFips() && hasAesInstructions())
}

/** Only Linux runs on supported processors that lack them, such as a Raspberry Pi 4 or a basic virtual one. */
function hasAesInstructions(): boolean {
  return process.platform !== 'linux' || /^(flags|Features)\b.*\baes\b/m.test(readFileSync('/proc/cpuinfo', 'latin1'))
}
