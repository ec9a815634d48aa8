/** Assembles responses from JSON texts, so that stored items need not be parsed and serialized again. */
import { JsonText } from '../../../gateway/operation.ts'

/** A part of a response. Bytes are UTF-8. */
export type Piece = string | Buffer

/** An object of the given members, each a JSON text or its pieces; members that are undefined are left out. */
export function spliceObject(members: Record<string, Piece | Piece[] | undefined>, bytesRead?: number): JsonText {
  const pieces: Piece[] = []
  let text = '{'
  let comma = ''
  for (const name in members) {
    const member = members[name]
    if (member === undefined) continue
    text += `${comma}"${name}":`
    comma = ','
    if (typeof member === 'string') text += member
    else
      for (const piece of Array.isArray(member) ? member : [member]) {
        if (typeof piece === 'string') text += piece
        else {
          pieces.push(text, piece)
          text = ''
        }
      }
  }
  text += '}'
  return new JsonText(pieces.length === 0 ? text : encoded([...pieces, text]), bytesRead)
}

function encoded(pieces: Piece[]): Buffer {
  let length = 0
  for (const piece of pieces) length += Buffer.byteLength(piece)
  const bytes = Buffer.allocUnsafe(length)
  let at = 0
  for (const piece of pieces) at += typeof piece === 'string' ? bytes.write(piece, at) : piece.copy(bytes, at)
  return bytes
}

/** Builds an object with user-chosen member names, which need escaping. */
export function spliceMap(members: Iterable<[name: string, text: string]>): string {
  const parts: string[] = []
  for (const [name, text] of members) parts.push(`${JSON.stringify(name)}:${text}`)
  return `{${parts.join(',')}}`
}

export function spliceList(texts: readonly string[]): string {
  return `[${texts.join(',')}]`
}

/** Returns the pieces of an object whose members have user-chosen names, and are lists. */
export function piecesOfLists(lists: Iterable<[name: string, elements: Piece[]]>): Piece[] {
  const pieces: Piece[] = ['{']
  for (const [name, elements] of lists) {
    pieces.push(`${pieces.length > 1 ? ',' : ''}${JSON.stringify(name)}:[`)
    for (const [i, element] of elements.entries()) pieces.push(i > 0 ? ',' : '', element)
    pieces.push(']')
  }
  pieces.push('}')
  return pieces
}
