/**
 * Messages between a bulk operation and the leaders of its table. The records of an operation are numbered, and each
 * partition keeps a receipt of those that it has written. server/services/backup/README.md describes the protocol.
 */
import { hash } from 'node:crypto'
import type { Item } from '../../data/model/item.ts'
import type { WriteCommand } from './command.ts'
import type { Refusal } from './transaction.ts'

export type PutCommand = Extract<WriteCommand, { kind: 'put' }>

/**
 * Gives a row an image that it once had, or deletes it. With `expected`, the row must have that digest (INV-B9). The image
 * is accepted even if it has an invalid key of an index that is newer than the image.
 */
export type ReplaceCommand = { kind: 'replace'; key: Buffer; keyItem: Item; item?: Item; expected?: string }

export type BulkPut = { number: number; command: PutCommand | ReplaceCommand }

/** Times are epoch milliseconds. A request without puts only fences earlier calls and reads the receipt. */
export type BulkRequest = {
  operation: string
  /** This number grows with every call of the operation, also across controllers. */
  call: number
  sentAt: number
  /** The receipt is kept until this time, unless it is released. */
  keepUntil: number
  /** Records with lower numbers are never sent again, so the receipt need not list them. */
  base: number
  puts: BulkPut[]
  /** The operation has ended, and its receipt is no longer needed. */
  releases?: boolean
}

/** `stored` is the JSON of a row that does not have the expected digest. */
export type BulkRefusal = Refusal & { number: number; stored?: string }

/** All puts were written, except the refused and the postponed ones. The latter must be sent again. */
export type BulkAnswer = {
  receipt: Receipt
  refusals: BulkRefusal[]
  postponed: number[]
  units: number
  /** By the partition's logical clock, no earlier write is dated after this time, and no later one before it. */
  time: number
}

export type Receipt = {
  /** The latest call that the partition has accepted. */
  call: number
  /** Bit `i` of the base64 text `written` stands for the record `8 * firstByte + i`. */
  firstByte: number
  written: string
  /** The billed bytes of all index writes of the operation in this partition, by index name. */
  indexBytes: [string, number][]
}

export const NO_RECEIPT: Receipt = { call: 0, firstByte: 0, written: '', indexBytes: [] }

/** Identifies the stored JSON of an item, or the absence of one. */
export function imageDigest(json: string | undefined): string {
  return json === undefined ? '' : hash('sha256', json, 'base64')
}

export function mayGrow({ command }: BulkPut): boolean {
  return command.item !== undefined
}

/** Returns the bytes that BulkOperationUsage counts for an item or index entry. */
export function billedBytes(size: number): number {
  return Math.max(size, 1024)
}

/** Adds records to those of a receipt, and drops those before `base`. */
export function withWritten(receipt: Receipt, base: number, numbers: number[]): Pick<Receipt, 'firstByte' | 'written'> {
  const firstByte = Math.floor(base / 8)
  const kept = Buffer.from(receipt.written, 'base64').subarray(firstByte - receipt.firstByte)
  const bits = numbers.map(number => number - 8 * firstByte)
  const bytes = Buffer.concat([kept], Math.max(kept.length, (Math.max(-1, ...bits) >> 3) + 1))
  for (const bit of bits) bytes[bit >> 3]! |= 1 << (bit & 7)
  return { firstByte, written: bytes.toString('base64') }
}

export function* writtenRecords({ firstByte, written }: Receipt): Generator<number> {
  for (const [i, byte] of Buffer.from(written, 'base64').entries())
    for (let bit = 0; bit < 8; bit++) if (byte & (1 << bit)) yield 8 * (firstByte + i) + bit
}
