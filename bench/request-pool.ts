/** Requests are encoded before a turn, so that the load generator only has to send them. */
import { encodeRequest } from './client.ts'
import { requesterOf } from './records.ts'
import { type BenchTable, OPERATIONS, type Operation } from './workload.ts'

export const POOL_BYTES = 32 * 1024 * 1024
const MAX_POOL = 20_000
const MIN_POOL = 50

export type Requests = {
  port: number
  table: BenchTable
  operation: Operation
  /** These members are added to every request. */
  more?: object
}

/** Returns as many requests as fit in the pool, for random items of the whole table. */
export async function poolOf({ port, table, operation, more }: Requests): Promise<Buffer[]> {
  const { width } = OPERATIONS[operation]
  const request = await requesterOf(port, operation, table)
  const random = () => Math.floor(Math.random() * (table.items - width + 1))
  const encode = () => encodeRequest(port, operation, { ...request(random()), ...more })
  const first = encode()
  const length = Math.max(MIN_POOL, Math.min(MAX_POOL, Math.floor(POOL_BYTES / first.length)))
  return [first, ...Array.from({ length: length - 1 }, encode)]
}
