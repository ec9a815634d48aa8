/** The encodings of the parts of calls and answers. Users' names and values are sent as JSON, and keys as bytes. */

import type { RangeRequest, WriteOutcome } from '../../engine/partition/command.ts'
import type { Action } from '../../engine/partition/transaction.ts'
import { cutShort, type Neighbour, type SearchRequest } from '../../engine/partition/vector-search.ts'
import type { BatchImage, Image, Page, Spliced, Stamp } from '../../engine/store/rows.ts'
import { contentOf, Utf8Image } from '../../engine/store/utf8-image.ts'
import { readError, writeError } from './errors.ts'
import type { Codec } from './method.ts'

export const nothing: Codec<void> = { write() {}, read() {} }

export const bytes: Codec<Buffer> = {
  write: (out, value) => out.bytes(value),
  read: fields => fields.bytes(),
}

/** The text must be well-formed, as JSON is. A lone surrogate would be replaced. */
export const text: Codec<string> = { write: (out, value) => out.text(value), read: fields => fields.text() }

export const number: Codec<number> = { write: (out, value) => out.number(value), read: fields => fields.number() }

export const bigint: Codec<bigint> = { write: (out, value) => out.bigint(value), read: fields => fields.bigint() }

/** Encodes plain data without buffers. Undefined members are dropped. */
export function json<T>(): Codec<T> {
  return { write: (out, value) => out.json(value), read: fields => fields.json<T>() }
}

export function optional<T>(inner: Codec<T>): Codec<T | undefined> {
  return {
    write(out, value) {
      out.u8(value === undefined ? 0 : 1)
      if (value !== undefined) inner.write(out, value)
    },
    read: fields => (fields.u8() === 0 ? undefined : inner.read(fields)),
  }
}

export function settled<T>(inner: Codec<T>): Codec<PromiseSettledResult<T>> {
  return {
    write(out, result) {
      out.u8(result.status === 'fulfilled' ? 1 : 0)
      if (result.status === 'fulfilled') inner.write(out, result.value)
      else writeError(out, result.reason)
    },
    read: fields =>
      fields.u8() === 1
        ? { status: 'fulfilled', value: inner.read(fields) }
        : { status: 'rejected', reason: readError(fields) },
  }
}

export function list<T>(inner: Codec<T>): Codec<T[]> {
  return {
    write(out, values) {
      out.u32(values.length)
      for (const value of values) inner.write(out, value)
    },
    read: fields => Array.from({ length: fields.count() }, () => inner.read(fields)),
  }
}

/** Encodes the members one after the other. Their order here is the order on the wire, and must not change. */
export function struct<T>(members: { [N in keyof T]: Codec<T[N]> }): Codec<T> {
  const names = Object.keys(members) as (keyof T)[]
  return {
    write(out, value) {
      for (const name of names) members[name].write(out, value[name])
    },
    read(fields) {
      const value = {} as T
      for (const name of names) value[name] = members[name].read(fields)
      return value
    },
  }
}

/** Encodes an object as JSON, followed by the one member that contains buffers. */
export function jsonWith<T, N extends keyof T>(name: N, member: Codec<T[N]>): Codec<T> {
  return {
    write(out, value) {
      out.json({ ...value, [name]: undefined })
      member.write(out, value[name])
    },
    read: fields => Object.assign(fields.json<T & object>(), { [name]: member.read(fields) }),
  }
}

export const image: Codec<Image> = {
  write(out, { json, size }) {
    out.u32(size)
    out.text(json)
  },
  read(fields) {
    const size = fields.u32()
    return { json: fields.text(), size }
  },
}

/** This is the same as `image` on the wire, but does not decode the JSON. */
export const utf8Image: Codec<Image> = {
  write(out, value) {
    const json = contentOf(value)
    out.u32(value.size)
    if (typeof json === 'string') out.text(json)
    else out.bytes(json)
  },
  read(fields) {
    const size = fields.u32()
    return new Utf8Image(fields.bytes(), size)
  },
}

const images = list(image)

const [ABSENT, PRESENT, SKIPPED] = [0, 1, 2]

export const batchImages = list<BatchImage>({
  write(out, value) {
    out.u8(value === undefined ? ABSENT : value === 'skipped' ? SKIPPED : PRESENT)
    if (typeof value === 'object') utf8Image.write(out, value)
  },
  read(fields) {
    const kind = fields.u8()
    return kind === PRESENT ? utf8Image.read(fields) : kind === SKIPPED ? 'skipped' : undefined
  },
})

export const stamp = struct<Stamp>({ time: number, origin: text, deletedAt: optional(number) })

export const searchRequest = json<SearchRequest>()
const neighbourList = list(struct<Pick<Neighbour, 'cost' | 'image'>>({ cost: number, image }))

/** A search that was cut short adds a byte at the end of the frame. */
export const neighbours: Codec<Neighbour[]> = {
  write(out, results) {
    neighbourList.write(out, results)
    if (results[0]?.isCutShort) out.u8(1)
  },
  read(fields) {
    const results = neighbourList.read(fields)
    return fields.rest()[0] === 1 ? cutShort(results) : results
  },
}

/** These flags say that a page's rows are one text, that the page ended early, and that a view was applied. */
const SPLICED = 1
const CUT = 2
const VIEWED = 4

export const page: Codec<Page> = {
  write(out, { rows, spliced, bytes, cut }) {
    out.u8((spliced ? SPLICED : 0) | (cut ? CUT : 0) | (spliced?.scanned === undefined ? 0 : VIEWED))
    out.number(bytes)
    if (!spliced) return images.write(out, rows)
    out.u32(spliced.count)
    out.bytes(spliced.json)
    if (spliced.scanned !== undefined) out.u32(spliced.scanned)
    if (cut) image.write(out, rows[0]!)
  },
  read(fields) {
    const flags = fields.u8()
    const bytes = fields.number()
    const cut = (flags & CUT) !== 0
    if ((flags & SPLICED) === 0) return { rows: images.read(fields), bytes, cut }
    const count = fields.u32()
    const spliced: Spliced = { json: fields.bytes(), count }
    if (flags & VIEWED) spliced.scanned = fields.u32()
    return { rows: cut ? [image.read(fields)] : [], spliced, bytes, cut }
  },
}

const REVERSE = 1
const SPLICE = 32
const AFTER = 4
const LIMIT = 8
const INDEX = 16
/** The view comes last, so a node that does not know it returns the rows. */
const VIEW = 64

export const rangeRequest: Codec<RangeRequest> = {
  write(out, { index, from, to, after, reverse, limit, maxBytes, splice, view }) {
    const given = (after ? AFTER : 0) | (limit === undefined ? 0 : LIMIT) | (index === undefined ? 0 : INDEX)
    out.u8((reverse ? REVERSE : 0) | (splice ? SPLICE : 0) | (view ? VIEW : 0) | given)
    out.bytes(from)
    out.bytes(to)
    out.number(maxBytes)
    if (after) out.bytes(after)
    if (limit !== undefined) out.number(limit)
    if (index !== undefined) out.text(index)
    if (view) out.json(view)
  },
  read(fields) {
    const flags = fields.u8()
    const range: RangeRequest = { from: fields.bytes(), to: fields.bytes(), maxBytes: fields.number() }
    if (flags & AFTER) range.after = fields.bytes()
    if (flags & LIMIT) range.limit = fields.number()
    if (flags & INDEX) range.index = fields.text()
    if (flags & VIEW) range.view = fields.json()
    if (flags & REVERSE) range.reverse = true
    if (flags & SPLICE) range.splice = true
    return range
  },
}

/** Encodes a write or a transaction's condition check. */
export function command<C extends { key: Buffer }>(): Codec<C> {
  return {
    write(out, { key, ...rest }) {
      out.bytes(key)
      out.json(rest)
    },
    read(fields) {
      const key = fields.bytes()
      return Object.assign(fields.json<Omit<C, 'key'>>(), { key }) as C
    },
  }
}

export const actions = list(command<Action>())

const optionalAttributes = optional(text)

export const writeOutcome: Codec<WriteOutcome> = {
  write(out, { attributes, units }) {
    optionalAttributes.write(out, attributes)
    out.json(units)
  },
  read(fields) {
    const attributes = optionalAttributes.read(fields)
    const units = fields.json<WriteOutcome['units']>()
    return attributes === undefined ? { units } : { attributes, units }
  },
}
