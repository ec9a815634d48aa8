/** The index rows of large items share their texts, in memory and in huge log entries. */
import { hash } from 'node:crypto'
import test from 'ava'
import { vectorRow } from '../../../server/data/codec/vector-row.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { IndexSchema } from '../../../server/data/model/schema.ts'
import { itemSize } from '../../../server/data/model/size.ts'
import { decodeEntry, type Effect, type Entry, encodeEntry } from '../../../server/engine/partition/entry.ts'
import { evaluate } from '../../../server/engine/partition/evaluate.ts'
import { indexRow } from '../../../server/engine/partition/indexes.ts'
import { isJoined } from '../../../server/engine/partition/joined-image.ts'
import type { Image } from '../../../server/engine/store/rows.ts'
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { Keyring } from '../../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../../server/ports/encryption/records.ts'
import { index, item, N, PLAIN, put, S } from './fixtures.ts'

type Write = Extract<Entry, { kind: 'write' }>

const NAMES = ['7', '10', '__proto__', 'a"\\ü']
const INCLUDE = { type: 'INCLUDE' as const, attributes: [...NAMES, 'absent'] }
const VECTOR = { attribute: 'v', dimensions: 2, distance: 'COSINE' as const, filters: [] }
const FLOATS = new Float32Array([1, 2])

function only(whole: Item, names: string[]): Item {
  return Object.fromEntries(Object.entries(whole).filter(([name]) => names.includes(name)))
}

for (const [length, joined] of [
  [10, false],
  [70_000, true],
] as const)
  test(`the rows of an item with ${length} characters are the JSON of its projected attributes`, t => {
    const awkward = Object.fromEntries(NAMES.map(name => [name, { M: { [name]: S(`€😀\n${name}`) } }]))
    const whole = item('a', 1, { pad: S('x'.repeat(length)), ...awkward, g: S('g'), v: { L: [N(1), N(2)] } })
    const stored = { item: whole, json: JSON.stringify(whole), size: itemSize(whole) }
    const cases: [IndexSchema, string[]][] = [
      [index('GLOBAL', 'include', ['g:S'], [], INCLUDE), ['g', ...NAMES]],
      [index('GLOBAL', 'keys', ['g:S'], [], { type: 'KEYS_ONLY' }), ['g']],
      [index('LOCAL', 'local', ['p:S'], ['g:S'], INCLUDE), ['g', ...NAMES]],
      [{ ...index('GLOBAL', 'some', ['g:S'], [], INCLUDE), vector: VECTOR }, ['g', ...NAMES]],
      [{ ...index('GLOBAL', 'all', [], [], { type: 'ALL' }), vector: VECTOR }, ['g', 'pad', ...NAMES]],
    ]
    for (const [schema, names] of cases) {
      const { image } = indexRow(PLAIN, schema, stored)!
      const projected = only(whole, ['p', 's', ...names])
      const json = JSON.stringify(projected)
      t.is(isJoined(image), joined)
      t.is(image.json, schema.vector ? vectorRow(FLOATS, json) : json, schema.name)
      t.is(image.size, itemSize(projected) + (schema.vector ? 'v'.length + FLOATS.byteLength : 0), schema.name)
    }
  })

/** Returns an entry that puts items with 600,000 characters of JSON into 20 global indexes and a local one. */
function entryOf(count: number): Write {
  const projection = { type: 'INCLUDE' as const, attributes: ['l'] }
  const indexes = Array.from({ length: 20 }, (_, i) => index('GLOBAL', `i${i}`, ['g:S'], [], projection))
  const table = { ...PLAIN, indexes: [...indexes, index('LOCAL', 'local', ['p:S'], ['g:S'], projection)] }
  const effects = Array.from({ length: count }, (_, s) => {
    const command = put(item('a', s, { g: S('g'), l: S(`${s}${'\u0001'.repeat(100_000)}`) }))
    return evaluate(table, command, { size: () => undefined, image: () => undefined }).effect!
  })
  return { kind: 'write', time: 1, effects, epoch: 1, previous: '' }
}

function withRows(entry: Write, convert: (image: Image) => Image): Write {
  const changes = (all: Effect['global']) =>
    all.map(({ index, put }) => ({ index, put: { key: put!.key, image: convert(put!.image!) } }))
  const effects = entry.effects.map(({ key, image, before, local, global }) => {
    return { key, image, before, local: changes(local), global: changes(global) }
  })
  return { ...entry, effects }
}

test('a huge entry holds each attribute of its rows once, with and without encryption', t => {
  const [keyring, key] = [new Keyring(), new DataKey()]
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  const entry = entryOf(6)
  const digest = (entry: Write) => withRows(entry, ({ json, size }) => ({ json: hash('sha1', json), size }))
  const expected = digest(entry)
  for (const cipher of [undefined, keyring]) {
    const bytes = encodeEntry(entry, cipher)
    t.true(bytes.length < 6 * 2 * 610_000, `${bytes.length}`)
    t.deepEqual(digest(decodeEntry(bytes, cipher) as Write), expected)
  }
})

test('a smaller entry has the same bytes as one with plain rows', t => {
  const entry = entryOf(1)
  t.true(isJoined(entry.effects[0]!.global[0]!.put!.image!))
  const bytes = Buffer.from(encodeEntry(entry))
  const plain = withRows(entry, ({ json, size }) => ({ json, size }))
  t.true(bytes.equals(encodeEntry(plain)))
})
