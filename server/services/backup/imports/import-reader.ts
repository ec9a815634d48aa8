/** Lists the files of an import, and passes their bytes to the parser. */

import type { Signal } from '../../../base/async/signal.ts'
import { invariant } from '../../../base/invariant.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { TableKeys } from '../../../ports/encryption/table-keys.ts'
import { listSorted, type ObjectEntry, type ObjectStore } from '../../../ports/objects/objects.ts'
import { decryptedFile } from '../encryption.ts'
import type { RunWork } from '../parallel/job-threads.ts'
import { plannedBytes } from '../planned-files.ts'
import { type ImportPage, importFile } from './import-file.ts'
import type { ImportRequest } from './imports.ts'

export type ImportReading = {
  request: ImportRequest
  table: TableRecord
  bucket: ObjectStore
  encryption?: TableKeys
  run: RunWork
  signal: Signal
}

/** `maxBytes` ends the file early, for a sample. */
export type FileRange = { file: ObjectEntry; skip?: number; maxBytes?: number }

/** `readBytes` is how much of the stored file has been read so far. */
export type TakePage = (page: ImportPage, readBytes: number) => Promise<void>

/** The pieces of a bucket may be tiny, and each one is a message to a thread. */
const PIECE_BYTES = 256 * 1024
/** The number of files is limited, because the listing is sorted in memory. */
const MAX_FILES = 500_000

export class TooManyFiles extends Error {}

/** `refused` has what is not a file, such as links. Both lists are in the order of their names. */
export type Listing = { files: ObjectEntry[]; refused: ObjectEntry[] }

/**
 * Lists the input without its empty objects, because S3's console stores a folder as one, and Spark marks a finished
 * job with one. Errors: TooManyFiles.
 */
export async function listInput(
  { bucket, request }: Pick<ImportReading, 'bucket' | 'request'>,
  isWanted = (_name: string) => true,
  maxFiles = MAX_FILES,
): Promise<Listing> {
  let count = 0
  const isInput = ({ name, size, refusal }: ObjectEntry): boolean => {
    if ((size === 0 && !refusal) || !isWanted(name)) return false
    if (++count > maxFiles) throw new TooManyFiles(`The input has more than ${maxFiles} objects. Join them into fewer.`)
    return true
  }
  const entries = await listSorted(bucket, request.keyPrefix ?? '', isInput, true)
  return { files: entries.filter(({ refusal }) => !refusal), refused: entries.filter(({ refusal }) => refusal) }
}

/**
 * Returns the bytes that were read, and the cause if the rest of the file cannot be read. Errors: InputChanged;
 * Aborted; those of the bucket and of `take`.
 */
export async function readFile(
  { request, table, bucket, encryption, run, signal }: ImportReading,
  { file, skip = 0, maxBytes = Number.POSITIVE_INFINITY }: FileRange,
  take: TakePage,
): Promise<{ readBytes: number; refusal: string | undefined }> {
  const schema = await unlockedSchemaOf(table, encryption)
  const pieces = joined(decryptedFile(plannedBytes(bucket, file), encryption?.settings.outputKeys))
  let readBytes = 0
  async function read(): Promise<Uint8Array | undefined> {
    signal.throwIfAborted()
    const piece = readBytes < maxBytes ? (await pieces.next()).value : undefined
    readBytes += piece?.length ?? 0
    return piece
  }
  try {
    const refusal = await run(
      importFile,
      { request, table, schema, skip },
      { read, take: page => take(page, readBytes) },
    )
    if (refusal === undefined) invariant(!(await read()), `${file.name} was not read to its end`)
    return { readBytes, refusal }
  } finally {
    // This releases the connection of a file that was not read to its end.
    await pieces.return(undefined)
  }
}

/** What has arrived before an error is still passed on. */
async function* joined(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
  const held: Uint8Array[] = []
  let bytes = 0
  let failure: { error: unknown } | undefined
  try {
    for await (const piece of pieces) {
      held.push(piece)
      bytes += piece.length
      if (bytes < PIECE_BYTES) continue
      bytes = 0
      yield Buffer.concat(held.splice(0))
    }
  } catch (error) {
    failure = { error }
  }
  if (held.length > 0) yield Buffer.concat(held)
  if (failure) throw failure.error
}
