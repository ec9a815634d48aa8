/**
 * The entries of a partition's log. They contain effects that the leader has evaluated, never expressions, so every
 * replica makes the same changes.
 *
 * INV-P1  Every entry contains the hash of its predecessor and is applied only if it matches (engine/replica/log/applier.ts).
 * INV-P2  Applying depends only on the state and the entry: no clock, randomness, I/O or expression (apply.ts).
 */

// This import omits the native addon, which is slower to load and slower for item images.
import { Packr } from 'msgpackr/pack'
import { asBuffer, type Cipher, keyIdOf } from '../../ports/encryption/data-key.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import { chainHash } from '../../ports/log/chain.ts'
import { LARGE_BYTES, packIfLarge, unpackIfPacked } from '../../ports/log/compression.ts'
import type { Totals } from '../store/foreign-rows.ts'
import { decodeFormat, encodeFormat, FORMAT, type Format } from '../store/format.ts'
import type { Expiry, Image, Stamp } from '../store/rows.ts'
import type { Obsolete } from '../store/stamps.ts'
import { encodeCell, imageOfCell } from './cells.ts'
import { isJoined, joinedImage } from './joined-image.ts'
import type { PartitionSchema } from './schema.ts'
import { type Difference, decodeStep, encodeStep, type PackedStep, type TransactionStep } from './transaction-steps.ts'

/** Removes, adds or replaces an index row. */
export type IndexChange = {
  /** A local index's number, or a global index's id. */
  index: number | string
  remove?: { key: Uint8Array; size: number }
  /** Without `image`, the row is the whole item. `before` is the size of the replaced row, if any. */
  put?: { key: Uint8Array; image?: Image; before?: number }
}

export type Effect = {
  key: Uint8Array
  /** The new row, or undefined for a deletion. */
  image: Image | undefined
  /** The new row as it is stored, if the entry has it in that form. `encodeEntry` and `decodeEntry` set it. */
  cell?: Buffer
  /** The size of the old row, or undefined if there was none. */
  before: number | undefined
  local: IndexChange[]
  global: IndexChange[]
  /** If set, the change gets a stream record. `service` marks a TTL deletion. */
  recorded?: Recorded
  /** The JSON of the key attributes, if the change is recorded and `key` hides them. */
  keys?: string
  /** The old image, if the stream needs it and the difference is small. */
  old?: Difference
  /** In a table with TTL, the item's expiry in epoch seconds, or null if it has none. */
  expires?: number | null
  /** In a global table, the stamp of the new version. */
  stamp?: Stamp
}

/** A row of a backfill. Only the tombstones of a global table have no image. */
export type BackfillRow = { key: Uint8Array; image: Image | undefined; stamp?: Stamp }

/**
 * The rows of a backfill page. They are not logged, so only the leader has them, in memory. With `isForAll`, the page
 * also goes to receivers for which it has no row.
 */
export type UnloggedPage = { rows: BackfillRow[]; isForAll?: boolean }

/** Estimates the encoded size of an effect. */
export function effectBytes({ image, old, keys, local, global }: Effect): number {
  let bytes = (image?.json.length ?? 0) + (old?.text.length ?? 0) + (keys?.length ?? 0) + 100
  for (const changes of [local, global]) for (const { put } of changes) bytes += (put?.image?.json.length ?? 0) + 100
  return bytes
}

export type Recorded = 'request' | 'service'

export type EntryBody =
  /** Starts a leader's epoch and fences the previous leader. */
  | { kind: 'epoch'; node: string }
  /** `time` is the leader's wall clock in epoch milliseconds. Entries of early formats lack it. */
  | { kind: 'schema'; schema: PartitionSchema; time?: number }
  /** `time` is the leader's logical clock in epoch milliseconds. `steps` change the state of transactions. */
  | { kind: 'write'; time: number; effects: Effect[]; steps?: TransactionStep[] }
  /**
   * Gives a page of a route's backfill its place among the writes. The backfill continues after `cursor`, and is
   * complete without one. `unlogged` is neither encoded nor applied. `rows` is empty in new entries.
   */
  | { kind: 'backfill'; index: string; rows: BackfillRow[]; cursor: Uint8Array | undefined; unlogged?: UnloggedPage }
  /** One page of the TTL index backfill, ending at `cursor`. The last page has no cursor. */
  | { kind: 'expiries'; rows: Expiry[]; cursor: Uint8Array | undefined }
  /** Deletes change records up to `upTo`, and the listed streams, which have no records left. */
  | { kind: 'trim'; upTo: bigint; streams: string[] }
  /** Deletes some of the tombstones and outbox rows of a global table that are no longer needed. */
  | ({ kind: 'collect' } & Obsolete)
  /** Adds to the estimated totals of a child what makes them exact; see engine/store/foreign-rows.ts. */
  | { kind: 'recount'; correction: Totals }
  /** Raises the format of the log and the files; see engine/store/format.ts. */
  | { kind: 'format'; format: number }
  /** Carries the index rows produced by the entries of partition `source` up to `position`, and by those of `others`. */
  | { kind: 'feed'; source: string; position: number; effects: Effect[]; others?: SourcePosition[] }

export type SourcePosition = [source: string, position: number]

export type Entry = EntryBody & { epoch: number; previous: string }

/** The layouts of writes and feeds. Other entries have FORMAT, or the format that they introduce. */
const LAYOUTS = { plain: 5, cells: 6, jointFeed: 7 }

const packer = new Packr({ useRecords: false, variableMapSize: true })

/**
 * In an encrypted entry, the body is a ciphertext. An entry with cells has them beside its body, one after the other.
 * A feed of several sources has this form even without cells.
 */
type PackedEntry = [...Head, body: Body | [Body, Buffer?]]
type Head = [version: number, epoch: number, previous: string, kind: Entry['kind']]
type Body = unknown[] | Buffer

/** Above this size, the body begins with the distinct pieces of its index rows, and the rows list their numbers. */
const HUGE_BYTES = 64 * 1024 * 1024

const NO_PIECES: string[] = []

/** `pieces` collects the numbers of the pieces. */
type Encoding = { hasCells: boolean; pieces?: Map<string, number> }

/** The cells of an entry that is being decoded. The next one begins at `at`. */
type Cells = { bytes: Buffer; at: number; cipher?: Cipher }

/** With the partition's `cipher`, the body is encrypted, and bound to its place in the hash chain and to its cells. */
export function encodeEntry(entry: Entry, cipher?: Cipher): Buffer {
  const { epoch, previous, kind } = entry
  const cells = addCells(entry, cipher)
  const isJoint = kind === 'feed' && entry.others !== undefined
  const layout = isJoint ? LAYOUTS.jointFeed : cells ? LAYOUTS.cells : layoutOf(entry)
  const pieces =
    !cells && kind === 'write' && bytesOf(entry.effects) > HUGE_BYTES ? new Map<string, number>() : undefined
  const version = encodeFormat({
    layout,
    hasHiddenKeys: kind === 'schema' && Boolean(entry.schema.table.key.hidden),
    hasSharedPieces: pieces !== undefined,
    isEncrypted: cipher !== undefined,
  })
  const head: Head = [version, epoch, previous, kind]
  const plain = encodeBody(entry, { hasCells: cells !== undefined, pieces })
  if (pieces) plain.unshift([...pieces.keys()])
  const body = cipher ? cipher.encrypt(packIfLarge(packer.pack(plain)), contextOf(head, cells)) : plain
  return packer.pack([...head, cells ? [body, cells] : isJoint ? [body] : body])
}

/** Gives the effects their cells, and returns those. A large entry has none, because ciphertext does not compress. */
function addCells(entry: Entry, cipher: Cipher | undefined): Buffer | undefined {
  if (entry.kind !== 'write' && entry.kind !== 'feed') return undefined
  if (bytesOf(entry.effects) > LARGE_BYTES) return undefined
  const cells: Buffer[] = []
  for (const effect of entry.effects) {
    if (!effect.image) continue
    effect.cell = encodeCell(effect.key, effect.image, cipher)
    cells.push(effect.cell)
  }
  const bytes = cells.length > 1 ? Buffer.concat(cells) : cells[0]
  return bytes && bytes.length <= LARGE_BYTES ? bytes : undefined
}

function bytesOf(effects: Effect[]): number {
  return effects.reduce((sum, effect) => sum + effectBytes(effect), 0)
}

function contextOf(head: Head, cells: Buffer | undefined): string {
  return cells ? `${head.join('/')}/${chainHash(cells)}` : head.join('/')
}

/** Errors: NewerFormatError if the entry's format is unknown; KeyUnavailable; NotAuthentic. */
export function decodeEntry(bytes: Uint8Array, cipher?: Cipher): Entry {
  const { head, format, body, cells } = unpackEntry(bytes)
  const [, epoch, previous, kind] = head
  const { isEncrypted, hasSharedPieces } = format
  if (isEncrypted && !cipher)
    throw new KeyUnavailable("a log entry is encrypted, and this process lacks the table's key")
  const own = isEncrypted ? cipher : undefined
  const plain = own ? packer.unpack(unpackIfPacked(own.decrypt(body as Buffer, contextOf(head, cells)))) : body
  const pieces: string[] = hasSharedPieces ? plain.shift() : NO_PIECES
  return { epoch, previous, ...decodeBody(kind, plain, cells && { bytes: cells, at: 0, cipher: own }, pieces) }
}

/** Returns the id of the data key that encrypted an entry, or undefined if it is in clear text. */
export function entryKeyId(bytes: Uint8Array): number | undefined {
  const { format, body } = unpackEntry(bytes)
  return format.isEncrypted ? keyIdOf(body as Buffer) : undefined
}

function unpackEntry(bytes: Uint8Array): { head: Head; format: Format; body: Body; cells?: Buffer } {
  // Decoded keys are views of the input and must be Buffers, but some logs return plain Uint8Arrays.
  const [version, epoch, previous, kind, rest] = packer.unpack(asBuffer(bytes)) as PackedEntry
  const head: Head = [version, epoch, previous, kind]
  const format = decodeFormat(version, 'The log holds entries')
  const { layout } = format
  const mayHaveCells = layout === LAYOUTS.cells ? kind !== 'format' : layout === LAYOUTS.jointFeed && kind === 'feed'
  if (!mayHaveCells) return { head, format, body: rest }
  const [body, cells] = rest as [Body, Buffer?]
  return { head, format, body, cells }
}

function layoutOf(body: EntryBody): number {
  if (body.kind === 'write' || body.kind === 'feed') return LAYOUTS.plain
  return body.kind === 'format' ? body.format : FORMAT
}

function encodeBody(body: EntryBody, encoding: Encoding): unknown[] {
  const effects = (all: Effect[]) => all.map(effect => encodeEffect(effect, encoding))
  switch (body.kind) {
    case 'epoch':
      return [body.node]
    case 'schema':
      return body.time === undefined ? [JSON.stringify(body.schema)] : [JSON.stringify(body.schema), body.time]
    case 'write':
      return body.steps
        ? [body.time, effects(body.effects), body.steps.map(encodeStep)]
        : [body.time, effects(body.effects)]
    case 'backfill':
      return [body.index, body.rows.map(encodeRow), body.cursor ?? null]
    case 'expiries':
      return [body.rows.map(({ key, expires }) => [key, expires]), body.cursor ?? null]
    case 'trim':
      return [body.upTo, body.streams]
    case 'collect':
      return [body.tombstonesBefore, body.outboxBefore]
    case 'recount':
      return body.correction.map(({ items, bytes }) => [items, bytes])
    case 'format':
      return [body.format]
    case 'feed':
      return [body.source, body.position, effects(body.effects), ...(body.others ? [body.others] : [])]
  }
}

function decodeBody(kind: EntryBody['kind'], body: unknown[], cells: Cells | undefined, pieces: string[]): EntryBody {
  const decodeEffects = (all: PackedEffect[]) => all.map(effect => decodeEffect(effect, cells, pieces))
  switch (kind) {
    case 'epoch':
      return { kind, node: body[0] as string }
    case 'schema': {
      const schema = JSON.parse(body[0] as string) as PartitionSchema
      return body.length > 1 ? { kind, schema, time: body[1] as number } : { kind, schema }
    }
    case 'write': {
      const [time, effects, steps] = body as [number, PackedEffect[], PackedStep[]?]
      const write = { kind, time, effects: decodeEffects(effects) }
      return steps ? { ...write, steps: steps.map(decodeStep) } : write
    }
    case 'backfill': {
      const rows = (body[1] as PackedRow[]).map(decodeRow)
      return { kind, index: body[0] as string, rows, cursor: (body[2] as Uint8Array | null) ?? undefined }
    }
    case 'expiries': {
      const rows = (body[0] as [Uint8Array, number][]).map(([key, expires]) => ({ key, expires }))
      return { kind, rows, cursor: (body[1] as Uint8Array | null) ?? undefined }
    }
    case 'trim':
      return { kind, upTo: BigInt(body[0] as bigint | number), streams: body[1] as string[] }
    case 'collect':
      return { kind, tombstonesBefore: body[0] as number, outboxBefore: body[1] as number }
    case 'recount':
      return { kind, correction: (body as [number, number][]).map(([items, bytes]) => ({ items, bytes })) }
    case 'format':
      return { kind, format: body[0] as number }
    case 'feed': {
      const [source, position, effects, others] = body as [string, number, PackedEffect[], SourcePosition[]?]
      return { kind, source, position, effects: decodeEffects(effects), ...(others && { others }) }
    }
  }
}

/**
 * `recorded` is 0 for no record. `expires` is null for an item without expiry
 * and undefined in a table without TTL. `start`, `end` and `text` are a `Difference`; without it, the old image is read
 * from the row. In an entry with cells, the length of the cell replaces the JSON.
 */
type PackedEffect = [
  Uint8Array,
  string | number | null,
  number,
  number,
  PackedChange[],
  PackedChange[],
  recorded?: number,
  expires?: number | null,
  start?: number,
  end?: number,
  text?: string,
  stamp?: PackedStamp,
  keys?: string,
]
type PackedStamp = [time: number, origin: string, deletedAt?: number]
type PackedRow = [key: Uint8Array, json: string | null, size: number, stamp?: PackedStamp]
type PackedChange = [number | string, Uint8Array | null, number, Uint8Array | null, PackedText | null, number, number]
type PackedText = string | number[]

/** Encodes an effect. The size -1 means absent. */
function encodeEffect(effect: Effect, { hasCells, pieces }: Encoding): PackedEffect {
  const { key, image, before, local, global } = effect
  const json = (hasCells ? effect.cell?.length : image?.json) ?? null
  const size = image?.size ?? -1
  const encode = (change: IndexChange) => encodeChange(change, pieces)
  const packed: PackedEffect = [key, json, size, before ?? -1, local.map(encode), global.map(encode)]
  const { recorded, expires, old, stamp, keys } = effect
  if (!isMarked(effect) && !stamp) return packed
  packed.push(recorded === undefined ? 0 : RECORDED.indexOf(recorded) + 1)
  if (expires !== undefined || old || stamp || keys) packed.push(expires)
  if (old || stamp || keys) packed.push(old?.start, old?.end, old?.text)
  if (stamp || keys) packed.push(stamp && encodeStamp(stamp))
  if (keys) packed.push(keys)
  return packed
}

function encodeStamp({ time, origin, deletedAt }: Stamp): PackedStamp {
  return deletedAt === undefined ? [time, origin] : [time, origin, deletedAt]
}

function decodeStamp([time, origin, deletedAt]: PackedStamp): Stamp {
  return deletedAt === undefined ? { time, origin } : { time, origin, deletedAt }
}

function encodeRow({ key, image, stamp }: BackfillRow): PackedRow {
  const packed: PackedRow = [key, image?.json ?? null, image?.size ?? -1]
  if (stamp) packed.push(encodeStamp(stamp))
  return packed
}

function decodeRow([key, json, size, stamp]: PackedRow): BackfillRow {
  return { key, image: json === null ? undefined : { json, size }, ...(stamp && { stamp: decodeStamp(stamp) }) }
}

const RECORDED: Recorded[] = ['request', 'service']

function isMarked({ recorded, expires }: Effect): boolean {
  return recorded !== undefined || expires !== undefined
}

function decodeEffect(packed: PackedEffect, cells: Cells | undefined, pieces: string[]): Effect {
  const [key, json, size, before, local, global, recorded, expires, start, end, text, stamp, keys] = packed
  const effect: Effect = {
    key,
    image: typeof json === 'string' ? { json, size } : undefined,
    before: before < 0 ? undefined : before,
    local: local.map(change => decodeChange(change, pieces)),
    global: global.map(change => decodeChange(change, pieces)),
  }
  if (typeof json === 'number' && cells) {
    effect.cell = cells.bytes.subarray(cells.at, cells.at + json)
    effect.image = imageOfCell(key, effect.cell, size, cells.cipher)
    cells.at += json
  }
  if (recorded) effect.recorded = RECORDED[recorded - 1]
  if (text !== undefined) effect.old = { start: start!, end: end!, text }
  if (expires !== undefined) effect.expires = expires
  if (stamp) effect.stamp = decodeStamp(stamp)
  if (keys) effect.keys = keys
  return effect
}

function encodeChange({ index, remove, put }: IndexChange, pieces: Encoding['pieces']): PackedChange {
  const image = put?.image
  return [
    index,
    remove?.key ?? null,
    remove?.size ?? -1,
    put?.key ?? null,
    image ? encodeText(image, pieces) : null,
    image?.size ?? -1,
    put?.before ?? -1,
  ]
}

function encodeText(image: Image, numbers: Encoding['pieces']): PackedText {
  if (!numbers || !isJoined(image)) return image.json
  return image.pieces.map(piece => numbers.get(piece) ?? numbers.set(piece, numbers.size).size - 1)
}

function decodeChange(packed: PackedChange, pieces: string[]): IndexChange {
  const [index, removed, removedSize, key, json, size, before] = packed
  const change: IndexChange = { index }
  if (removed) change.remove = { key: removed, size: removedSize }
  if (key) {
    change.put = { key }
    if (typeof json === 'string') change.put.image = { json, size }
    else if (json)
      change.put.image = joinedImage(
        json.map(number => pieces[number]!),
        size,
      )
    if (before >= 0) change.put.before = before
  }
  return change
}
