/** The marked data, and the forms in which a file could hold it. Each kind has its own markers, so a finding names its source. */
import { hash } from 'node:crypto'
import type { AttributeValue } from '@aws-sdk/client-dynamodb'
import { finishKey, startKey, writeValue } from '../../../server/data/codec/order.ts'

/** A file that contains any of the `forms` reveals data of this kind. */
export type Marker = { kind: string; forms: Buffer[] }

export type KeyType = 'S' | 'N' | 'B'

/** `at` returns a value that begins with the marker. The values of numbers up to 99,999 are in their order. */
export type KeyMarker = Marker & { type: KeyType; at(number: number): AttributeValue }

const KEY_TYPES = ['S', 'N', 'B'] as const
const SUFFIX_DIGITS = 5

/** Returns a text that no file contains by chance, and that needs no escaping in JSON or in a URL. */
export function textOf(kind: string): string {
  return `m${hash('sha256', kind, 'hex').slice(0, 19)}`
}

export function markerOf(kind: string, ...contents: (string | Buffer)[]): Marker {
  return { kind, forms: contents.flatMap(content => formsOf(Buffer.from(content))) }
}

/** A secret in base64 could also be stored as the bytes that it stands for. */
export function base64MarkerOf(kind: string, secret: string): Marker {
  return markerOf(kind, secret, Buffer.from(secret, 'base64'))
}

function formsOf(bytes: Buffer): Buffer[] {
  // A marker can begin at any of the three bytes of a group. Only whole groups are independent of their neighbours.
  const groups = [0, 1, 2].map(skip => bytes.subarray(skip, bytes.length - ((bytes.length - skip) % 3)))
  const hex = bytes.toString('hex')
  const texts = [
    ...groups.flatMap(group => [group.toString('base64'), group.toString('base64url')]),
    ...[hex, hex.toUpperCase(), bytes.join(), bytes.toString('latin1')],
  ]
  // Without its last byte, the text in UTF-16 matches both byte orders.
  const wide = (text: string) => Buffer.from(text, 'utf16le').subarray(0, -1)
  return [...new Set(texts)].flatMap(text => [Buffer.from(text, 'latin1'), wide(text)])
}

function keyMarkerOf(role: string, type: KeyType): KeyMarker {
  const kind = `${role} (${type})`
  const digest = hash('sha256', kind, 'buffer').subarray(0, 18)
  // Keys escape zero bytes, which would cut the marker.
  const bytes = Buffer.from(digest.map(byte => byte | 0x80))
  const start = type === 'N' ? Array.from(digest, byte => 1 + (byte % 9)).join('') : textOf(kind)
  const withSuffix = (number: number): AttributeValue => {
    // A number must not end with a zero, or its encoding would be shorter than that of its neighbours.
    const suffix = `${String(number).padStart(SUFFIX_DIGITS, '0')}1`
    if (type === 'B') return { B: new Uint8Array(Buffer.concat([bytes, Buffer.from(suffix)])) }
    return type === 'N' ? { N: start + suffix } : { S: start + suffix }
  }
  // The API sends binary values in base64, and that text can be encoded once more.
  const contents = {
    S: [start],
    N: [start, storedDigits(withSuffix(0).N ?? '0')],
    B: [bytes, bytes.toString('base64')],
  }
  return { ...markerOf(kind, ...contents[type]), type, at: withSuffix }
}

/** Returns the bytes with which a row's key stores the digits before the suffix. */
function storedDigits(N: string): Buffer {
  const writer = startKey()
  writeValue(writer, { N })
  // The sign and the exponent come first. The suffix takes three bytes, and the terminator one.
  return finishKey(writer).subarray(2, -4)
}

function keyMarkersOf(role: string): Record<KeyType, KeyMarker> {
  return Object.fromEntries(KEY_TYPES.map(type => [type, keyMarkerOf(role, type)])) as Record<KeyType, KeyMarker>
}

export const TABLE_KEYS = keyMarkersOf('partition key of a table')
export const GLOBAL_KEYS = keyMarkersOf('partition key of a global index')
export const VECTOR_KEYS = keyMarkersOf('partition key of a vector index')
/** Sort keys stay readable, so they prove that the search sees keys of each type. */
export const SORT_KEYS = keyMarkersOf('sort key')

export const VALUE = textOf('value')

/** An index stores these floats as their 20 bytes, and an item as decimal text. */
const VECTOR = Float32Array.from(hash('sha256', 'vector', 'buffer').subarray(0, 5), byte => 1 + byte / 257)
export const FLOATS = [...VECTOR]

export const ITEM_MARKERS: Marker[] = [
  markerOf('attribute value', VALUE),
  markerOf('vector', Buffer.from(VECTOR.buffer), ...FLOATS.map(String)),
  ...[TABLE_KEYS, GLOBAL_KEYS, VECTOR_KEYS].flatMap(markers => Object.values(markers)),
]
