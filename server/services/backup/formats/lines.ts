/** Splits an imported file into lines, decompressing it on the way. */
import { isUtf8 } from 'node:buffer'
import { type Compression, compressionOf, decompressed } from '../../../base/files/decompress.ts'
import { CR, CsvScanner, LF, type Scanner, ValueScanner } from './line-scanners.ts'

/** The syntax that decides where an item ends. JSON and Ion may have several items on one line. */
export type Syntax = { format: 'CSV'; delimiter: string } | { format: 'DYNAMODB_JSON' | 'ION' }

/**
 * A line, or the part of it that holds one item, has either a text or a problem. `bytes` is its decompressed size,
 * including its line end. `number` is the line of the file on which it starts, counted from 1.
 */
export type Line = { bytes: number; number: number } & ({ text: string } | { text?: undefined; problem: string })

/** The file as a whole cannot be imported. */
export class FileRefused extends Error {
  override name = 'FileRefused'
}

/** This leaves room for the largest item, even if all its characters are escaped. */
const MAX_LINE_BYTES = 8 * 1024 * 1024
const UTF8_MARK = Buffer.from('\ufeff')
/** This many bytes show a compression or a byte-order mark. */
const HEAD_BYTES = 4

/**
 * Yields the lines that are not blank, without their ends (LF, CRLF or CR). A line end within a quoted CSV field belongs
 * to the line. A caller that gives up at the first problem sets `endsAtLongLine`, so that the rest of a line that is too
 * long is not read. Errors: FileRefused; Undecodable; those of the store.
 */
export async function* linesOf(
  pieces: AsyncIterable<Uint8Array>,
  compression: Compression,
  syntax: Syntax & { endsAtLongLine?: boolean },
): AsyncGenerator<Line> {
  const scanner: Scanner =
    syntax.format === 'CSV' ? new CsvScanner(syntax.delimiter) : new ValueScanner(syntax.format === 'ION')
  const counter = new LineCounter()
  let parts: Uint8Array[] = []
  let length = 0
  let number = 1
  let isFirst = true
  for await (const piece of contentOf(pieces, compression)) {
    for (let start = 0; start < piece.length; ) {
      const end = scanner.findEnd(piece, start)
      length += end - start
      if (end > start && length <= MAX_LINE_BYTES) parts.push(piece.subarray(start, end))
      if (isFirst) checkIsText(piece.subarray(start, end))
      const next = end + lineEndBytes(piece, end)
      counter.add(piece, start, next)
      const isLast = length > MAX_LINE_BYTES && syntax.endsAtLongLine
      if (end === piece.length && !isLast) break
      const line = decodeLine(parts, length, next - end, number)
      if (line) yield line
      if (isLast) return
      isFirst &&= !line
      parts = []
      length = 0
      number = counter.number
      start = next
    }
  }
  const last = decodeLine(parts, length, 0, number)
  if (last) yield last
}

/** Decompresses a file and removes its byte-order mark. Errors: FileRefused; Undecodable; those of the store. */
export function contentOf(pieces: AsyncIterable<Uint8Array>, compression: Compression): AsyncIterable<Uint8Array> {
  return withCheckedStart(decompressed(pieces, compression))
}

function lineEndBytes(piece: Uint8Array, at: number): number {
  if (piece[at] === CR) return piece[at + 1] === LF ? 2 : 1
  return piece[at] === LF ? 1 : 0
}

/** Counts lines as an editor does, also within quoted fields and when a CRLF is split between two pieces. */
class LineCounter {
  number = 1
  #previous: number | undefined

  add(piece: Uint8Array, start: number, end: number): void {
    for (let i = start; i < end; i++) {
      const byte = piece[i]
      if (byte === CR || (byte === LF && this.#previous !== CR)) this.number += 1
      this.#previous = byte
    }
  }
}

/** Invalid bytes are never replaced, because that could give different items the same key. */
function decodeLine(parts: Uint8Array[], length: number, endBytes: number, number: number): Line | undefined {
  if (length === 0) return undefined
  const bytes = length + endBytes
  if (length > MAX_LINE_BYTES) return { bytes, number, problem: 'The line is too long for an item' }
  const content = Buffer.concat(parts)
  if (!isUtf8(content)) return { bytes, number, problem: 'The line is not valid UTF-8; save the file as UTF-8' }
  const text = content.toString()
  return text.trim() === '' ? undefined : { bytes, number, text }
}

async function* withCheckedStart(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Buffer | undefined = Buffer.alloc(0)
  for await (const piece of pieces) {
    if (!head) yield piece
    else {
      head = Buffer.concat([head, piece])
      if (head.length < HEAD_BYTES) continue
      yield checkStart(head)
      head = undefined
    }
  }
  if (head) yield checkStart(head)
}

/** Returns the start of a file without its byte-order mark. Errors: FileRefused. */
function checkStart(head: Buffer): Buffer {
  const type = compressionOf(head)
  if (type !== 'NONE')
    throw new FileRefused(
      `The content is compressed with ${type.toLowerCase()}; compress it only once and set InputCompressionType to ${type}`,
    )
  checkIsText(head.subarray(0, HEAD_BYTES))
  return UTF8_MARK.equals(head.subarray(0, UTF8_MARK.length)) ? head.subarray(UTF8_MARK.length) : head
}

/**
 * The lines of UTF-16 can be valid UTF-8, and would become wrong items of CSV. Later lines may have zero bytes as data,
 * but the first must not. The marks of UTF-16 begin with FE or FF, which UTF-8 never uses. Errors: FileRefused.
 */
function checkIsText(start: Uint8Array): void {
  if (start.includes(0) || start[0]! >= 0xfe)
    throw new FileRefused('The file is not UTF-8 text; save UTF-16 or a workbook as UTF-8, and unpack a ZIP archive')
}
