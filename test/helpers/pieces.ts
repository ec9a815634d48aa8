/** Stores items in pieces, as versions 0.4 to 0.7 did. compatibility/released-pieces.test.ts runs the code of 0.7. */
import type { Store } from '../../server/engine/store/store.ts'
import type { RowTable } from '../../server/engine/store/tables/item-table.ts'
import { DENSITY } from '../../server/migrations/pieces.ts'

export const PIECE = 2040
const HEADER_BYTES = 5

/** Cuts the row of an item that has just been written. */
export function cutIntoPieces({ keyspace, tables }: Store, key: Uint8Array, table?: RowTable): void {
  const at = tables.items(table).keyOf(key)
  const whole = Buffer.from(keyspace.get(at)!)
  const pieces = Math.ceil((whole.length - HEADER_BYTES) / PIECE)
  if (pieces === 1 || pieces > 16) return
  whole[0] = pieces
  tables.settings.set(DENSITY, Math.max(pieces / whole.readUInt32BE(1), tables.settings.get<number>(DENSITY) ?? 0))
  keyspace.set(at, whole.subarray(0, HEADER_BYTES + PIECE))
  for (let n = 1; n < pieces; n++) {
    const start = HEADER_BYTES + n * PIECE
    const piece = whole.subarray(start, start + PIECE)
    keyspace.set(`${at}\0\0${String.fromCharCode(n)}`, Buffer.concat([Buffer.of(0), piece]))
  }
}
