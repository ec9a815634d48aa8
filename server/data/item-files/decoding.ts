/** Decodes a stream of bytes. Invalid bytes are never replaced, because that could give different items one key. */
import { getBOMEncoding } from '@exodus/bytes/encoding-browser.js'
import { FileProblem, type ReadOptions } from './options.ts'
import { countLines } from './text-window.ts'

export type Bytes = AsyncIterable<Uint8Array> | Iterable<Uint8Array>
type Options = Pick<ReadOptions, 'encoding' | 'optionName' | 'onUse'>
type Decoder = InstanceType<typeof TextDecoder>

const PIECE_BYTES = 64 * 1024
const MARK_BYTES = 3
/**
 * UTF-16 without a mark can be valid in other encodings, so a zero byte in or directly after the first line is refused.
 * Later ones are left to the parsers, because a quoted field of CSV may contain them.
 */
const EARLY_ZERO = /^[^\r\n]*[\r\n]?\0/

/** Yields the text in pieces, which never end between a CR and its LF. Errors: FileProblem. */
export async function* decoded(bytes: Bytes, options: Options): AsyncGenerator<string> {
  let decoder: Decoder | undefined
  let line = 1
  let held = ''
  /** Without a piece, the text ends. */
  function decode(piece?: Uint8Array): string {
    try {
      return decoder!.decode(piece, { stream: piece !== undefined })
    } catch {
      const place = line > 1 ? ` after line ${line - 1}` : ''
      throw new FileProblem(
        undefined,
        `The text${place} is not valid ${decoder!.encoding.toUpperCase()}. ${advice(options)}`,
      )
    }
  }
  for await (const piece of evenPieces(bytes)) {
    decoder ??= decoderFor(piece, options)
    const text = held + decode(piece)
    if (line === 1 && EARLY_ZERO.test(text)) throw new FileProblem(1, `The text has a zero byte. ${advice(options)}`)
    held = text.endsWith('\r') ? '\r' : ''
    line += countLines(text, 0, text.length - held.length)
    yield held ? text.slice(0, -1) : text
  }
  yield held + decode()
}

/** Cuts large pieces, and makes the first one long enough for a byte-order mark. There is always a first one. */
async function* evenPieces(bytes: Bytes): AsyncGenerator<Uint8Array> {
  let head: number[] | undefined = []
  for await (let piece of bytes) {
    if (head) {
      const missing: number = MARK_BYTES - head.length
      head.push(...piece.subarray(0, missing))
      if (head.length < MARK_BYTES) continue
      yield Uint8Array.from(head)
      head = undefined
      piece = piece.subarray(missing)
    }
    for (let start = 0; start < piece.length; start += PIECE_BYTES) yield piece.subarray(start, start + PIECE_BYTES)
  }
  if (head) yield Uint8Array.from(head)
}

function decoderFor(head: Uint8Array, { encoding = 'utf-8', onUse }: Options): Decoder {
  const marked = getBOMEncoding(head)
  if (!marked) onUse?.('encoding')
  try {
    return new TextDecoder(marked ?? encoding, { fatal: true })
  } catch {
    throw new FileProblem(undefined, `The encoding ${encoding} is unknown. Examples are windows-1252 and shift_jis.`)
  }
}

function advice({ optionName }: Options): string {
  return (
    `Save the file as UTF-8, or name its encoding: use ${optionName('encoding', 'windows-1252')} for a file from ` +
    `Excel in a Western language, or ${optionName('encoding', 'utf-16le')} for UTF-16 without a byte-order mark. ` +
    'If the file is an archive or a workbook, unpack it or save the sheet as CSV.'
  )
}
