/** Turns the rows of a frozen copy into the objects of a snapshot: lines of JSON, compressed with zstd. */
import { hash } from 'node:crypto'
import { constants, zstdCompressSync } from 'node:zlib'
import type { Position } from '../../ports/log/log.ts'
import type { Store } from '../store/store.ts'
import { WorkLost } from './errors.ts'
import { type Cursor, readPage } from './pages.ts'

/** The copy must have the entries up to `start`, and none after `scanned`. */
export type ObjectRequest = { start: Position; scanned: Position; after?: string }

export type RowObject = Cursor & { bytes: Uint8Array; sha256: string; items: number }

/** Bytes of rows in an object, before compression. */
export const OBJECT_BYTES = 4 * 1024 * 1024

/** The fastest regular level leaves the node's CPU to requests. */
const COMPRESSION = { chunkSize: 256 * 1024, params: { [constants.ZSTD_c_compressionLevel]: 1 } }
const LINE_END = Buffer.from('\n')

/** Errors: WorkLost; those of the disk. */
export async function readObject(store: Store, { start, scanned, after }: ObjectRequest): Promise<RowObject> {
  const { position, chain } = store.reader.state()
  if (chain === '' || position < start || position > scanned)
    throw new WorkLost(`a frozen copy ends at entry ${position}, and not between ${start} and ${scanned}`)
  const { items, ...cursor } = await readPage(store, after, OBJECT_BYTES)
  const lines = items.flatMap(({ json }) => [typeof json === 'string' ? Buffer.from(json) : json, LINE_END])
  const bytes = zstdCompressSync(Buffer.concat(lines), COMPRESSION)
  return { ...cursor, bytes, sha256: hash('sha256', bytes, 'hex'), items: items.length }
}
