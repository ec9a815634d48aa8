/** Stores items in pieces, as the releases up to 0.7 do. compatibility/released-pieces.test.ts runs their own code. */
import type { Store } from '../../server/engine/store/store.ts'
import { DENSITY, piecesAfter, type RowTable } from '../../server/engine/store/tables/item-table.ts'

export const PIECE = 2040
const HEADER_BYTES = 5

export function piecesFor(length: number): number {
  return length > 16 * PIECE ? 1 : Math.ceil(length / PIECE)
}

/** Cuts the row of an item that has just been written. */
export function cutIntoPieces({ keyspace, tables }: Store, key: Uint8Array, table?: RowTable): void {
  const at = tables.items(table).keyOf(key)
  const whole = Buffer.from(keyspace.get(at)!)
  const pieces = piecesFor(whole.length - HEADER_BYTES)
  if (pieces === 1) return
  whole[0] = pieces
  tables.settings.set(DENSITY, Math.max(pieces / whole.readUInt32BE(1), tables.settings.get<number>(DENSITY) ?? 0))
  keyspace.set(at, whole.subarray(0, HEADER_BYTES + PIECE))
  for (const [n, pieceAt] of piecesAfter(at, whole).entries()) {
    const start = HEADER_BYTES + (n + 1) * PIECE
    keyspace.set(pieceAt, Buffer.concat([Buffer.of(0), whole.subarray(start, start + PIECE)]))
  }
}
