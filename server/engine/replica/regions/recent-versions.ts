/**
 * Keeps the items that a leader has written lately, so that its peers' pulls need not read and decrypt them.
 *
 *     time of the stamp (8 bytes), size of the item (4), its JSON
 */
import type { Effect } from '../../partition/entry.ts'
import type { Version } from '../../partition/versions.ts'
import { newCacheOwner, textCache } from '../../store/text-cache.ts'

const SIZE_AT = 8
const JSON_AT = 12

export class RecentVersions {
  #owner = newCacheOwner()
  /** The member that has written all kept versions. */
  #origin = ''

  /** It must get every applied effect. A deletion or a version of another region only displaces the older item. */
  add({ key, image, stamp }: Effect, member: string): void {
    if (member !== this.#origin) [this.#owner, this.#origin] = [newCacheOwner(), member]
    const name = nameOf(key as Buffer)
    if (!image || stamp?.origin !== member) return void textCache.delete(this.#owner, name)
    const kept = textCache.add(this.#owner, name, JSON_AT + Buffer.byteLength(image.json))
    kept?.writeDoubleLE(stamp.time)
    kept?.writeUInt32LE(image.size, SIZE_AT)
    kept?.write(image.json, JSON_AT)
  }

  get(key: Buffer): Version | undefined {
    const kept = textCache.get(this.#owner, nameOf(key))
    if (!kept) return undefined
    const image = { json: kept.toString('utf8', JSON_AT), size: kept.readUInt32LE(SIZE_AT) }
    return { key, image, stamp: { time: kept.readDoubleLE(), origin: this.#origin } }
  }
}

function nameOf(key: Buffer): string {
  return key.toString('latin1')
}
