/**
 * Converts a SQLite file to a store: it copies all rows, reads them back from the closed store, and compares digests.
 * Cells are copied and hashed as they are stored, so no data key is needed. This runs on a thread.
 */
import { createHash, type Hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { FatalError } from '../../base/fatal-error.ts'
import { memoryLimit } from '../../base/load/memory-limit.ts'
import { hashRow } from '../../engine/store/digests.ts'
import { ENCRYPTION_SETTING } from '../../engine/store/encryption.ts'
import type { Engine } from '../../engine/store/engines/engine.ts'
import { decodeFormat } from '../../engine/store/format.ts'
import { STAMPS_SETTING } from '../../engine/store/stamps.ts'
import { Store } from '../../engine/store/store.ts'
import type { Rows, Value } from '../../engine/store/tables/definitions.ts'
import { SQLITE_FORMATS } from './formats.ts'
import { COPIED, type CopiedTable, type FileHead, fromSqlite, keyedOf, SqliteFile } from './sqlite-file.ts'

/** `to` is created. */
export type ConversionJob = { partition: string; from: string; to: string }

/** `bytes` were copied or verified in this step. `share` is the finished part of the job. */
export type ConversionStep = { bytes: number; share: number; isDone: boolean }

/** Each row counts with this much more than its values, so that a step of tiny rows is not much longer than others. */
const ROW_BYTES = 64
/** Copying takes about this share of the time, and verifying the rest. */
const COPY_SHARE = 0.75

/** See `Converter`. */
export function conversionMethods(engine: Engine) {
  let steps: AsyncGenerator<ConversionStep, ConversionStep> | undefined
  return {
    inspect(path: string): FileHead {
      let file: SqliteFile | undefined
      try {
        file = new SqliteFile(path)
        return file.head()
      } catch (error) {
        throw fromSqlite(error)
      } finally {
        file?.close()
      }
    },
    async step(job: ConversionJob, maxBytes: number): Promise<ConversionStep> {
      steps ??= convert(engine, job, maxBytes)
      return (await steps.next()).value
    },
    async end(): Promise<void> {
      const ending = steps
      steps = undefined
      await ending?.return({ bytes: 0, share: 0, isDone: false })
    },
  }
}

async function* convert(
  engine: Engine,
  { partition, from, to }: ConversionJob,
  maxBytes: number,
): AsyncGenerator<ConversionStep, ConversionStep> {
  const [copied, verified] = [new Digests(), new Digests()]
  let reported = 0
  const isStepFull = () => copied.bytes + verified.bytes - reported >= maxBytes
  const step = (share: number) => {
    const bytes = copied.bytes + verified.bytes - reported
    reported += bytes
    return { bytes, share, isDone: false }
  }
  let old: SqliteFile | undefined
  let store: Store | undefined
  try {
    old = new SqliteFile(from)
    yield* readAhead(from, old.bytes, maxBytes)
    const { layout } = decodeFormat(old.head().version, 'A partition file is')
    store = await Store.open(engine, to, partition, { creates: layout || SQLITE_FORMATS.first })
    for (const table of COPIED)
      for (const row of old.read(table)) {
        write(store, table, row)
        copied.add(table, row)
        if (!isStepFull()) continue
        await store.sync()
        yield step(COPY_SHARE * Math.min(1, copied.bytes / old.bytes))
      }
    old.checkComplete()
    copyState(old, store)
    copied.add('state', stateOf(store))
    await store.close()

    store = await Store.open(engine, to, partition)
    for (const table of COPIED)
      for (const row of readBack(store, table)) {
        verified.add(table, row)
        if (isStepFull()) yield step(Math.min(0.99, COPY_SHARE + ((1 - COPY_SHARE) * verified.bytes) / copied.bytes))
      }
    verified.add('state', stateOf(store))
  } catch (error) {
    // Damage of the new store must not be taken for damage of the old file.
    const isOfStore = store?.keyspace.isDamaged || error instanceof FatalError
    throw isOfStore
      ? new Error(`the new files were not written correctly: ${(error as Error).message}`)
      : fromSqlite(error)
  } finally {
    old?.close()
    await store?.abandon()
  }
  for (const table of [...COPIED, 'state'])
    if (copied.of(table) !== verified.of(table))
      throw new Error(`the digests of ${table} differ between the old and the new files`)
  return { ...step(1), isDone: true }
}

/** Rows in the order of their keys lie all over the file. If it fits into the system's cache, it is read in one pass first. */
async function* readAhead(path: string, bytes: number, stepBytes: number): AsyncGenerator<ConversionStep> {
  if (bytes <= stepBytes || bytes > memoryLimit() / 2) return
  for await (const _ of createReadStream(path, { highWaterMark: stepBytes }))
    yield { bytes: 0, share: 0, isDone: false }
}

function write({ tables }: Store, table: CopiedTable, row: Value[]): void {
  if (table === 'item' || table === 'local_index') {
    const { number, key, image, size } = keyedOf(row)
    tables.items(number).put(key, image, size)
  } else if (table === 'tail') {
    const [position, bytes] = row as Rows['tail']
    tables.get('tail').put([position, bytes, Buffer.alloc(0)])
    tables.get('tail_size').put([position, position, bytes.length])
  } else {
    tables.any(table).put(row)
  }
}

function copyState(old: SqliteFile, { writer, tables }: Store): void {
  writer.saveState(old.head().state)
  if (old.has('stamp')) tables.settings.set(STAMPS_SETTING, true)
  const encryption = old.encryption()
  // Re-encryption goes through the tables in another order now, so it begins again.
  if (encryption) tables.settings.set(ENCRYPTION_SETTING, { ...JSON.parse(encryption), cursor: undefined })
}

function stateOf({ reader, encryption }: Store): Value[] {
  return [JSON.stringify([reader.state(), reader.format(), encryption.state])]
}

/** Yields the rows of a table as `SqliteFile.read` does. */
function* readBack({ tables, keyspace }: Store, table: CopiedTable): Generator<Value[]> {
  if (table !== 'item' && table !== 'local_index') {
    for (const row of tables.any(table).rows()) yield table === 'tail' ? row.slice(0, 2) : row
    return
  }
  const numbers = table === 'item' ? [undefined] : Array.from(tables.get('local_statistics').rows(), ([at]) => at)
  for (const number of numbers) {
    const items = tables.items(number)
    for (const { at, stored, size } of items.items(keyspace.range(items.spanOf({}))))
      yield [...(number === undefined ? [] : [number]), items.itemKey(at), stored, size]
  }
}

/** Keeps a SHA-256 of each table's rows. Unlike those of ../digests.ts, they cover ciphertexts and the log tail. */
class Digests {
  bytes = 0
  readonly #hashes = new Map<string, Hash>()

  add(table: string, row: Value[]): void {
    let hash = this.#hashes.get(table)
    if (!hash) this.#hashes.set(table, (hash = createHash('sha256')))
    this.bytes += ROW_BYTES + hashRow(hash, row)
  }

  of(table: string): string | undefined {
    return this.#hashes.get(table)?.digest('base64')
  }
}
