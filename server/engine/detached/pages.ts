/** Reads the items of a detached store in pages, on the calling thread and without filling the block cache. */
import { itemCell } from '../store/encryption.ts'
import { boundsOf } from '../store/ranges.ts'
import type { Store } from '../store/store.ts'

/** `next` is the cursor of the following page, and is absent after the last one. `hash` is that of the last item. */
export type Cursor = { next?: string; hash?: number }

/** Both are cursors. A page that ends at `before` has it as its `next`. */
export type PageBounds = { after?: string; before?: string }

type ReadPage = (take: (json: Buffer, size: number) => void) => Cursor & { items: number }

/** Pages of tiny items end here, because each row costs more than its bytes. */
const MAX_ITEMS = 32_768
const ALL = { from: Buffer.alloc(4), to: Buffer.alloc(4, 0xff) }

/**
 * Runs `work` with a function that reads the items within the bounds, until their JSON has reached `maxBytes`. Items are
 * passed on one by one, because an item that outlives two minor garbage collections is freed only by a full collection.
 * Errors: those of the disk.
 */
export function withPage<T>(
  store: Store,
  { after, before }: PageBounds,
  maxBytes: number,
  work: (read: ReadPage) => T,
): Promise<T> {
  const { tables, encryption } = store
  const table = tables.items()
  const [start, to] = [after, before].map(cursor => (cursor === undefined ? undefined : Buffer.from(cursor, 'base64')))
  const span = table.spanOf(boundsOf({ from: ALL.from, to: to ?? ALL.to, after: start, maxBytes }))
  const end: Cursor = to ? { next: before, hash: to.readUInt32BE(0) } : {}
  return store.afterCommit(async database => {
    while (database.isSuspended) await database.resume()
    return work(take => {
      let [items, bytes] = [0, 0]
      if (span.from >= span.to) return { items, ...end }
      for (const item of table.items(database.scan?.(span) ?? database.range(span))) {
        const key = table.itemKey(item.at)
        const plain = encryption.decrypt(item.stored, itemCell(undefined, key, item.size))
        const json = item.isEncrypted ? (plain as Buffer) : item.bytes
        take(json, item.size)
        bytes += Math.max(item.size, json.length)
        if (++items === MAX_ITEMS || bytes >= maxBytes)
          return { items, next: key.toString('base64'), hash: key.readUInt32BE(0) }
      }
      return { items, ...end }
    })
  })
}
