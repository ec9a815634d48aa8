/** Turns the rows of a frozen copy into the objects of a snapshot: lines of JSON, compressed with zstd. */
import { hash } from 'node:crypto'
import { constants, zstdCompressSync } from 'node:zlib'
import { handOver } from '../../base/threads/handed-over.ts'
import type { Position } from '../../ports/log/log.ts'
import type { Store } from '../store/store.ts'
import { WorkLost } from './errors.ts'
import { type Cursor, type PageBounds, withPage } from './pages.ts'

/** The copy must have the entries up to `start`, and none after `scanned`. */
export type ObjectRequest = PageBounds & { start: Position; scanned: Position }

export type RowObject = Cursor & { bytes: Uint8Array; sha256: string; items: number }

/** Bytes of rows in an object, before compression. */
export const OBJECT_BYTES = 4 * 1024 * 1024

/** The fastest regular level leaves the node's CPU to requests. */
const LEVEL = { [constants.ZSTD_c_compressionLevel]: 1 }
const LINE_END = 0x0a

/** One buffer serves all backup objects of this thread, because each is assembled within one turn of the event loop. */
let lines = Buffer.alloc(0)

/** Errors: WorkLost; those of the disk. */
export async function readObject(
  store: Store,
  { start, scanned, ...bounds }: ObjectRequest,
  objectBytes = OBJECT_BYTES,
): Promise<RowObject> {
  const { position, chain } = store.reader.state()
  if (chain === '' || position < start || position > scanned)
    throw new WorkLost(`a frozen copy ends at entry ${position}, and not between ${start} and ${scanned}`)
  return withPage(store, bounds, objectBytes, read => {
    let end = 0
    const page = read(json => {
      if (end + json.length >= lines.length) lines = Buffer.concat([lines], 2 * (end + json.length))
      lines.set(json, end)
      end = lines.writeUInt8(LINE_END, end + json.length)
    })
    // With room for the worst case, zstd copies neither input nor output. A chunk of this size is not taken from Node's
    // buffer pool, so it can be handed over to another thread.
    const chunkSize = end + (end >> 8) + Buffer.poolSize
    const bytes = zstdCompressSync(lines.subarray(0, end), { params: LEVEL, chunkSize })
    return { ...page, bytes: handOver(bytes), sha256: hash('sha256', bytes, 'hex') }
  })
}
