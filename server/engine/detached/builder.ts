/**
 * Builds the first store of a partition outside its log. Every step may be repeated, so nothing is counted while the rows
 * arrive. They are read back instead, which also yields the rows of the indexes from the items that have remained.
 *
 *     loading -> reading -> complete
 *
 * INV-B6  A store takes no rows once its reading has begun, so its totals, digest and indexes describe exactly its items.
 */
import { unlocked } from '../../data/codec/hidden.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import type { TableSchema } from '../../data/model/schema.ts'
import { chainHash } from '../../ports/log/chain.ts'
import { indexRow } from '../partition/indexes.ts'
import { globalIndexes } from '../partition/schema.ts'
import { itemCell } from '../store/encryption.ts'
import type { Totals } from '../store/foreign-rows.ts'
import type { Store } from '../store/store.ts'
import { WorkLost } from './errors.ts'
import { type Cursor, withPage } from './pages.ts'
import { BatchWriter, itemDigest, rowsIn } from './row-batch.ts'

export type BeginRequest = { hidesKeys?: boolean }

/**
 * A key may arrive again with another image, which replaces the earlier one. Callers announce that with `mayRepeat` for a
 * node of 0.8, which then deletes the pieces of the earlier image.
 */
export type LoadRequest = { bytes: Uint8Array; mayRepeat?: boolean }

/** The partition of a global index has no `table`. */
export type ReadRequest = { after?: string; table?: TableSchema }

/** `bytes` has one batch for each global index, with these `lengths`. The digest is a decimal number. */
export type ReadBack = Cursor & { totals: Totals; digest: string; bytes: Uint8Array; lengths: number[] }

type Stage = 'loading' | 'reading' | 'complete'

const STAGE = 'build'
/** The items of a page and the rows of their global indexes have about this size together. */
const PAGE_BYTES = 2 * 1024 * 1024

/** Like the child of a fork, the store has a hash before its first entry, so its log continues no empty store (INV-G4). */
export async function begin(store: Store, partition: string, { hidesKeys }: BeginRequest = {}): Promise<void> {
  const { writer, reader, tables } = store
  if (tables.settings.get(STAGE)) return store.checkpoint()
  writer.transaction(() => {
    writer.saveState({ ...reader.state(), chain: chainHash(Buffer.from(`built/${partition}`)) })
    tables.settings.set(STAGE, 'loading')
    if (hidesKeys) writer.markHiddenKeys()
  })
  await store.checkpoint()
}

/** The rows are durable after the next checkpoint. Errors: WorkLost; those of the disk. */
export async function load(store: Store, { bytes }: LoadRequest): Promise<void> {
  if (stageOf(store) !== 'loading') throw new WorkLost('rows have arrived after their store was read back')
  const { encryption, tables } = store
  const items = rowsIn(bytes).map(({ key, json, size }) => ({
    key,
    size,
    stored: encryption.encrypt(json, itemCell(undefined, key, size)),
  }))
  const changes = tables.items().changesFor(items)
  // The rows go straight to the database, without a layer of uncommitted changes. That is safe because nobody reads the
  // store meanwhile, and it is closed after a failure.
  await store.afterCommit(database => database.write(changes))
}

/** Reads a page back, and writes the rows of its local indexes. Errors: WorkLost; those of the disk. */
export async function readBack(store: Store, { after, table }: ReadRequest, pageBytes = PAGE_BYTES): Promise<ReadBack> {
  if (stageOf(store) === 'loading') {
    store.writer.transaction(() => store.tables.settings.set(STAGE, 'reading'))
    await store.checkpoint()
  }
  const batches = table ? globalIndexes(table).map(() => new BatchWriter()) : []
  const own = { items: 0, bytes: 0 }
  const totals = [own]
  const derive = table?.indexes.length
    ? indexWriter(store, unlocked(table, store.encryption), batches, totals)
    : undefined
  let digest = 0n
  const take = (json: Buffer, size: number) => {
    own.bytes += size
    if (table) digest += itemDigest(json)
    derive?.(json.toString(), size)
  }
  const { items, ...cursor } = await withPage(store, { after }, pageBytes / (1 + batches.length), read =>
    derive ? store.writer.transaction(() => read(take)) : read(take),
  )
  own.items = items
  await store.commit()
  const taken = batches.map(batch => batch.take())
  return { ...cursor, totals, digest: String(digest), bytes: Buffer.concat(taken), lengths: taken.map(b => b.length) }
}

/** Returns a function that writes the index rows of an item. The totals of the local indexes are appended to `all`. */
function indexWriter({ writer }: Store, table: TableSchema, batches: BatchWriter[], all: Totals) {
  const locals = table.indexes.filter(({ kind }) => kind === 'LOCAL')
  const globals = globalIndexes(table)
  const totals = locals.map(() => ({ items: 0, bytes: 0 }))
  all.push(...totals)
  return (json: string, size: number): void => {
    const stored = { json, size, item: parseJson<Item>(json) }
    for (const [number, index] of locals.entries()) {
      const row = indexRow(table, index, stored)
      if (!row) continue
      writer.putLocal(number, row.key, row.image, undefined)
      totals[number]!.items += 1
      totals[number]!.bytes += row.image.size
    }
    for (const [number, index] of globals.entries()) {
      const row = indexRow(table, index, stored)
      if (row) batches[number]!.add(row.key, row.image)
    }
  }
}

/** `totals` are the sums of all pages. Errors: WorkLost; those of the disk. */
export async function complete(store: Store, totals: Totals): Promise<void> {
  const { writer, reader, tables } = store
  if (stageOf(store) !== 'complete')
    writer.transaction(() => {
      const state = reader.state()
      writer.addToTotals(state, totals)
      writer.saveState(state)
      tables.settings.set(STAGE, 'complete')
    })
  await store.checkpoint()
}

function stageOf({ tables, path }: Store): Stage {
  const stage = tables.settings.get<Stage>(STAGE)
  if (!stage) throw new WorkLost(`${path} is not the store that was begun`)
  return stage
}
