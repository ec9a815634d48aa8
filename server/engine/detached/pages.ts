/** Reads the items of a detached store in pages, without filling the block cache. */
import { asBuffer } from '../../ports/encryption/data-key.ts'
import { itemCell } from '../store/encryption.ts'
import { boundsOf } from '../store/ranges.ts'
import type { Store } from '../store/store.ts'

/** The JSON is a buffer if it was decrypted. */
export type ReadItem = { key: Buffer; json: Buffer | string; size: number }

/** `next` is the cursor of the following page, and is absent after the last one. `hash` is that of the last item. */
export type Cursor = { next?: string; hash?: number }

/** Pages of tiny items end here, because each row costs more than its bytes. */
const MAX_ITEMS = 32_768
const ALL = { from: Buffer.alloc(4), to: Buffer.alloc(4, 0xff) }

/** Returns the items after the cursor, up to the one with which their JSON reaches `maxBytes`. Errors: those of the disk. */
export async function readPage(
  { tables, loader, encryption }: Store,
  cursor: string | undefined,
  maxBytes: number,
): Promise<Cursor & { items: ReadItem[] }> {
  const table = tables.items()
  const after = cursor === undefined ? undefined : Buffer.from(cursor, 'base64')
  const extent = table.extentOf(boundsOf({ ...ALL, after, maxBytes }), MAX_ITEMS, maxBytes)
  return loader.span(extent, 'background', rows => {
    const items: ReadItem[] = []
    let bytes = 0
    for (const { at, stored, size } of table.items(rows())) {
      const key = table.itemKey(at)
      const plain = encryption.decrypt(stored, itemCell(undefined, key, size))
      const json = typeof plain === 'string' ? plain : asBuffer(plain)
      bytes += Math.max(size, json.length)
      if (items.push({ key, json, size }) === MAX_ITEMS || bytes >= maxBytes)
        return { items, next: key.toString('base64'), hash: key.readUInt32BE(0) }
    }
    return { items }
  })
}
