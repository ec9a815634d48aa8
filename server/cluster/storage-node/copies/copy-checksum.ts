/**
 * The checksum at the end of a store's copy is a GMAC of everything after the magic line, padded with zeros. It detects
 * accidental damage, and does not authenticate the sender. SHA-256 would take many times as long on the request threads
 * of both nodes.
 */
import { createCipheriv } from 'node:crypto'

export const MAGIC = Buffer.from('Tavola files 7\n')
export const DIGEST_BYTES = 32

export class CopyChecksum {
  readonly #gmac = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12))
  #skipping = MAGIC.length

  update(bytes: Uint8Array): void {
    this.#gmac.setAAD(bytes.subarray(this.#skipping))
    this.#skipping = Math.max(0, this.#skipping - bytes.length)
  }

  digest(): Buffer {
    this.#gmac.final()
    return Buffer.concat([this.#gmac.getAuthTag()], DIGEST_BYTES)
  }
}
