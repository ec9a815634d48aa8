/**
 * Joins the items that versions 0.4 to 0.7 stored in up to 16 pieces under adjacent keys. Version 0.8 joined them in the
 * background, so its stores may still have some.
 *
 *     key          the number of pieces (1 byte), the item's size (4 bytes), the first piece
 *     key 0 0 n    the byte 0, piece n
 *
 * An item's bytes stay the same, so no data key is needed. Its new row and the deletion of its pieces are one commit.
 */
import pLimit from 'p-limit'
import { type FileSystem, reserveOf } from '../base/files/filesystem.ts'
import { NoRoom } from '../cluster/storage-node/stores/partition-stores.ts'
import type { Key, Row, Span } from '../engine/store/engines/engine.ts'
import { damageError, isDiskFailure } from '../engine/store/failure.ts'
import type { Store } from '../engine/store/store.ts'

/** This setting is positive while a store may have pieces. */
export const DENSITY = 'density'

/** Those versions numbered the local indexes of a table from 0 to 4. */
const TABLES = [undefined, 0, 1, 2, 3, 4]
/** A page is joined in one turn of the event loop, so it is small. */
const PAGE = { rows: 512, bytes: 512 * 1024 }
/** However many stores are opening, a thread holds only this many pages. */
const inTurn = pLimit(4)

export type JoiningDeps = { fileSystem: Pick<FileSystem, 'space'>; signal?: AbortSignal }

export function hasPieces({ tables }: Store): boolean {
  return (tables.settings.get<number>(DENSITY) ?? 0) > 0
}

/**
 * Nothing else may use the store meanwhile. The next attempt after an interruption reads the store from its start,
 * because an older version may have written new pieces in between. Foreign rows are left to the cleanup.
 * Errors: NoRoom; the signal's reason; damage; those of the disk.
 */
export async function joinPieces(store: Store, deps: JoiningDeps): Promise<void> {
  const { tables, writer, path } = store
  try {
    // A store that is being built does not list its local indexes yet.
    for (const table of TABLES) await joinSpan(store, tables.items(table).spanOf({}), deps)
    writer.transaction(() => tables.settings.set(DENSITY, 0))
    await store.checkpoint()
  } catch (cause) {
    throw isDiskFailure(cause)
      ? new Error(noSpaceText(path, `the disk refuses writes (${(cause as Error).message})`), { cause })
      : cause
  }
}

async function joinSpan(store: Store, span: Span, deps: JoiningDeps): Promise<void> {
  /** The first rows of an item whose other pieces are on the next page. */
  const begun: Row[] = []
  for (let from: Key | undefined = span.from; from !== undefined && from < span.to; ) {
    const rest: Span = { from, to: span.to }
    from = await inTurn(() => joinPage(store, rest, begun, deps))
  }
  if (begun.length > 0) throw missingPiece()
}

/** Returns the key at which the next page begins, or undefined at the end of the span. */
async function joinPage(store: Store, span: Span, begun: Row[], deps: JoiningDeps): Promise<Key | undefined> {
  const { keyspace, loader, writer } = store
  deps.signal?.throwIfAborted()
  await requireRoom(store, deps)
  const page = await loader.span({ ...span, ...PAGE }, 'background', rows => firstPage(rows()))
  writer.transaction(() => {
    for (const row of page) {
      const [key, value] = row
      if (begun.length > 0) {
        if (key !== `${begun[0]![0]}\0\0${String.fromCharCode(begun.length)}`) throw missingPiece()
        begun.push(row)
      } else if (value[0]! > 1) begun.push(row)
      // No item owns this piece.
      else if (value[0] === 0) keyspace.set(key, null)
      if (begun.length === begun[0]?.[1][0]) replace(store, begun.splice(0))
    }
  })
  await store.commit()
  const [last] = page.at(-1) ?? []
  return last === undefined ? undefined : `${last}\0`
}

/** It takes the same rows as the thread that has loaded them, because any further row would be read from the disk. */
function firstPage(rows: Iterable<Row>): Row[] {
  const page: Row[] = []
  let bytes = 0
  for (const row of rows) {
    bytes += row[1].length
    if (page.push(row) >= PAGE.rows || bytes >= PAGE.bytes) break
  }
  return page
}

function replace({ keyspace }: Store, rows: Row[]): void {
  const [head, ...pieces] = rows as [Row, ...Row[]]
  keyspace.set(head[0], Buffer.concat([Buffer.of(1), ...rows.map(([, value]) => value.subarray(1))]))
  for (const [key] of pieces) keyspace.set(key, null)
}

/** The pieces take space until a compaction. Half of the disk's reserve is left for the deletes of other partitions. */
async function requireRoom({ path }: Store, { fileSystem }: JoiningDeps): Promise<void> {
  const { size, free } = await fileSystem.space(path)
  if (size > 0 && free < reserveOf(size) / 2) throw new NoRoom(noSpaceText(path, 'the disk is almost full'))
}

function noSpaceText(path: string, why: string): string {
  return (
    `the items of the store ${path} must be rewritten before it opens, but ${why}. No data is lost. Free space or ` +
    'enlarge the disk, or return to version 0.8 and delete items'
  )
}

function missingPiece(): Error {
  return damageError('a piece of an item is missing')
}
