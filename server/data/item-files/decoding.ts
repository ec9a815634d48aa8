/** Decodes a stream of bytes. Invalid bytes are never replaced, because that could give different items one key. */
import { FileProblem, type ReadOptions } from './options.ts'

export type Bytes = AsyncIterable<Uint8Array> | Iterable<Uint8Array>
type Options = Pick<ReadOptions, 'encoding' | 'optionName' | 'onUse'>

const [LF, CR] = [0x0a, 0x0d]
const PIECE_BYTES = 64 * 1024
const SIGNATURE_BYTES = 4

/** The first bytes, in hexadecimal, of files that are not text. */
const REFUSED: [RegExp, string][] = [
  [/^(1f8b|28b52ffd|5.2a4d18)/, 'The file is compressed. Unpack it first.'],
  [/^504b0304/, 'The file is a ZIP archive or a workbook. Unpack it, or save the sheet as CSV.'],
  [/^d0cf11e0/, 'The file is an Excel workbook. Save the sheet as CSV.'],
  [/^(fffe0000|0000feff)/, 'The file is encoded in UTF-32. Save it as UTF-8.'],
]
const MARKS: [RegExp, string][] = [
  [/^efbbbf/, 'utf-8'],
  [/^(fffe|(?!00)..00(?!00)..00)/, 'utf-16le'],
  [/^(feff|00(?!00)..00(?!00)..)/, 'utf-16be'],
]

/** Yields the text in pieces, which never end between a CR and its LF. Errors: FileProblem. */
export async function* decoded(bytes: Bytes, options: Options): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  let line = 1
  let held = ''
  for await (const piece of evenPieces(bytes)) {
    decoder ??= decoderFor(piece, options)
    let text: string
    try {
      text = held + decoder.decode(piece, { stream: true })
    } catch {
      const valid = held + validStart(piece, decoder.encoding)
      throw undecodable(line + countLines(valid, 0, valid.length), decoder.encoding, options)
    }
    held = text.endsWith('\r') ? '\r' : ''
    line += countLines(text, 0, text.length - held.length)
    yield held ? text.slice(0, -1) : text
  }
  try {
    decoder?.decode()
  } catch {
    throw undecodable(line + held.length, decoder!.encoding, options)
  }
  yield held
}

/** Counts line ends as an editor does: LF, CRLF or CR. */
export function countLines(text: string, start: number, end: number): number {
  const part = text.slice(start, end)
  let count = 0
  for (let at = part.indexOf('\r'); at >= 0; at = part.indexOf('\r', at + 1)) count += 1
  for (let at = part.indexOf('\n'); at >= 0; at = part.indexOf('\n', at + 1))
    if (text.charCodeAt(start + at - 1) !== CR) count += 1
  return count
}

export function isLineEnd(code: number): boolean {
  return code === LF || code === CR
}

/** Cuts large pieces, and makes the first one long enough for a signature. */
async function* evenPieces(bytes: Bytes): AsyncGenerator<Uint8Array> {
  let head: number[] | undefined = []
  for await (let piece of bytes) {
    if (head) {
      const missing: number = SIGNATURE_BYTES - head.length
      head.push(...piece.subarray(0, missing))
      if (head.length < SIGNATURE_BYTES) continue
      yield Uint8Array.from(head)
      head = undefined
      piece = piece.subarray(missing)
    }
    for (let start = 0; start < piece.length; start += PIECE_BYTES) yield piece.subarray(start, start + PIECE_BYTES)
  }
  if (head) yield Uint8Array.from(head)
}

function decoderFor(head: Uint8Array, { encoding = 'utf-8', onUse }: Options): InstanceType<typeof TextDecoder> {
  const hex = Array.from(head, byte => byte.toString(16).padStart(2, '0')).join('')
  for (const [signature, problem] of REFUSED) if (signature.test(hex)) throw new FileProblem(undefined, problem)
  const marked = MARKS.find(([mark]) => mark.test(hex))?.[1]
  if (!marked) onUse?.('encoding')
  try {
    return new TextDecoder(marked ?? encoding, { fatal: true })
  } catch {
    throw new FileProblem(undefined, `The encoding ${encoding} is unknown. Examples are windows-1252 and shift_jis.`)
  }
}

/** The piece may begin with the last three bytes of a character, which are not the fault. */
function validStart(piece: Uint8Array, encoding: string): string {
  const text = new TextDecoder(encoding).decode(piece)
  return text.slice(0, Math.max(0, text.indexOf('\ufffd', /^\ufffd{0,3}/.exec(text)![0].length)))
}

function undecodable(line: number, encoding: string, { optionName }: Options): FileProblem {
  const option = optionName('encoding', 'windows-1252')
  return new FileProblem(
    line,
    `The text is not valid ${encoding.toUpperCase()}. Save the file as UTF-8, or name its encoding. ` +
      `For a file from Excel in a Western language, use ${option}.`,
  )
}
