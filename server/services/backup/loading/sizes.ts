/** Estimates the stores of a restored or imported table from a sample of its items. */
import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { rowsIn } from '../../../engine/detached/row-batch.ts'
import { indexRow } from '../../../engine/partition/indexes.ts'
import type { RunWork } from '../parallel/job-threads.ts'

/** The bytes on one replica's disk, by the ID of the table or global index. Local indexes count with their table. */
export type Sizes = Record<string, number>

/** The header, the encryption and RocksDB's index add about this much to a row. */
const ROW_BYTES = 64

export class Sample {
  /** The size of the sampled items in their source. */
  sourceBytes = 0
  readonly #schema: TableSchema
  readonly #run: RunWork
  readonly #sizes: Sizes = {}

  constructor(schema: TableSchema, run: RunWork) {
    this.#schema = schema
    this.#run = run
  }

  async add(batch: Uint8Array): Promise<void> {
    const sizes = await this.#run(measureRows, { table: this.#schema, batch }, {})
    for (const [id, bytes] of Object.entries(sizes)) this.#sizes[id] = (this.#sizes[id] ?? 0) + bytes
  }

  /** Returns the sizes for a source whose parts have these bytes. */
  scaledTo(parts: number[]): Sizes {
    const factor = parts.reduce((sum, bytes) => sum + bytes, 0) / (this.sourceBytes || 1)
    return Object.fromEntries(Object.entries(this.#sizes).map(([id, bytes]) => [id, Math.ceil(bytes * factor)]))
  }
}

/** It runs on a job thread. */
export async function measureRows({ table, batch }: { table: TableSchema; batch: Uint8Array }): Promise<Sizes> {
  const sizes: Sizes = {}
  const add = (id: string, key: Buffer, json: string) =>
    (sizes[id] = (sizes[id] ?? 0) + key.length + Buffer.byteLength(json) + ROW_BYTES)
  for (const { key, json: bytes, size } of rowsIn(batch)) {
    const json = bytes.toString()
    const stored = { json, size, item: parseJson<Item>(json) }
    add(table.tableId, key, json)
    for (const index of table.indexes) {
      const row = indexRow(table, index, stored)
      if (row) add(index.kind === 'LOCAL' ? table.tableId : index.id, row.key, row.image.json)
    }
  }
  return sizes
}
