import { gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { until } from '../../../scripts/harness/wait.ts'
import type { Compression } from '../../../server/base/files/decompress.ts'
import { fieldsOf, itemOfRow, RowRefused } from '../../../server/services/backup/formats/csv.ts'
import { linesOf } from '../../../server/services/backup/formats/lines.ts'
import fc from '../../helpers/fast-check.ts'
import { all } from './fixtures.ts'

async function* pieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < bytes.length; start += size) yield bytes.subarray(start, start + size)
}

const JSON_LINES = { format: 'DYNAMODB_JSON' } as const

const texts = async (bytes: Uint8Array, size: number, compression: Compression) =>
  (await all(linesOf(pieces(bytes, size), compression, JSON_LINES))).map(({ text }) => text)

test('lines do not depend on chunk boundaries', async t => {
  const line = fc
    .oneof(fc.string({ unit: 'binary' }), fc.constantFrom('', 'ü😀', 'a\r', ' '))
    .map(text => text.replaceAll(/[\n{]/g, ''))
  await fc.assert(
    fc.asyncProperty(fc.array(line), fc.integer({ min: 1, max: 7 }), fc.boolean(), async (lines, size, isEnded) => {
      const text = lines.join('\n') + (isEnded ? '\n' : '')
      const wellFormed = Buffer.from(text).toString()
      const expected = wellFormed.split(/[\r\n]/).filter(each => each.trim() !== '')

      const bytes = Buffer.from(text)
      t.deepEqual(await texts(bytes, size, 'NONE'), expected)
      t.deepEqual(await texts(gzipSync(bytes), size, 'GZIP'), expected)
      t.deepEqual(await texts(zstdCompressSync(bytes), size, 'ZSTD'), expected)
    }),
    { numRuns: 60, seed: 1 },
  )
})

test('UTF-16 gives no line of CSV, but a later line may have a zero byte', async t => {
  const read = (file: Buffer) => all(linesOf(pieces(file, 3), 'NONE', { format: 'CSV', delimiter: ',' }))
  for (const text of ['a,1\nb,2', '\na,1', '中文,1\nb,2', '\ufeff上海,1\nb,2'])
    for (const file of [Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
      await t.throwsAsync(read(file), { name: 'FileRefused', message: /not UTF-8/ }, text)
  t.like(await read(Buffer.from('a,1\nb,\0')), [{ text: 'a,1' }, { text: 'b,\0' }])
})

test('JSON values on one line are separated, whatever their strings contain', async t => {
  const text = fc.string({ unit: fc.constantFrom(...'{}[]"\\ a') })
  const value = fc.dictionary(text, fc.array(fc.dictionary(text, text, { maxKeys: 2 }), { maxLength: 2 }), {
    maxKeys: 2,
  })
  const gap = fc.constantFrom('', ' \t', '\n', '\r\n')
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(value, gap)), fc.integer({ min: 1, max: 9 }), async (values, size) => {
      const file = Buffer.from(values.map(([each, gap]) => JSON.stringify(each) + gap).join(''))
      const found = await texts(file, size, 'NONE')
      t.deepEqual(
        found.map(each => each!.trim()),
        values.map(([each]) => JSON.stringify(each)),
      )
    }),
    { numRuns: 60, seed: 1 },
  )
})

test('the size limit applies to each item of a line', async t => {
  const file = Buffer.from(JSON.stringify({ a: 'x'.repeat(3 * 1024 * 1024) }).repeat(3))
  t.deepEqual(
    (await texts(file, 1024 * 1024, 'NONE')).map(text => text?.length),
    Array(3).fill(file.length / 3),
  )
})

test('line numbers include blank lines and line breaks within quoted fields', async t => {
  const file = Buffer.from('a\r\n\r\n"b\r\nc"\rd\n\ne')
  for (const size of [1, 2, 3, 100]) {
    const lines = await all(linesOf(pieces(file, size), 'NONE', { format: 'CSV', delimiter: ',' }))
    t.deepEqual(
      lines.map(({ number }) => number),
      [1, 3, 5, 7],
    )
  }
})

test('an oversized line yields one line without text', async t => {
  const long = Buffer.from(`a\n${'x'.repeat(20 * 1024 * 1024)}\nb`)
  t.deepEqual(await texts(long, 1024 * 1024, 'NONE'), ['a', undefined, 'b'])
  t.deepEqual(await texts(gzipSync(long), 1024 * 1024, 'GZIP'), ['a', undefined, 'b'])
  t.deepEqual(await texts(Buffer.from('x'.repeat(20 * 1024 * 1024)), 1024 * 1024, 'NONE'), [undefined])
})

test('invalid compressed data is an error', async t => {
  for (const kind of ['GZIP', 'ZSTD'] as const) {
    await t.throwsAsync(texts(Buffer.from('plain text, and not short'), 5, kind))
    const cut = kind === 'GZIP' ? gzipSync('x'.repeat(5000)) : zstdCompressSync('x'.repeat(5000))
    await t.throwsAsync(texts(cut.subarray(0, cut.length - 4), 5, kind))
  }
})

test('the source is closed however reading ends', async t => {
  let isOpen = false
  async function* source(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
    isOpen = true
    try {
      yield* pieces(bytes, 16 * 1024)
    } finally {
      isOpen = false
    }
  }
  const plain = Buffer.from('a line\n'.repeat(100_000))
  await t.throwsAsync(all(linesOf(source(plain), 'GZIP', JSON_LINES)), { name: 'Undecodable' })
  await until(() => !isOpen)
  const packed = { NONE: plain, GZIP: gzipSync(plain, { level: 0 }), ZSTD: zstdCompressSync(plain) }
  for (const [kind, bytes] of Object.entries(packed)) {
    for await (const _ of linesOf(source(bytes), kind as Compression, JSON_LINES)) break
    await until(() => !isOpen)
  }
  t.pass()
})

test('fields are read as they are written', t => {
  const delimiter = fc.constantFrom(',', ';', ':', '|', '\t', ' ')
  const field = fc.tuple(fc.string({ unit: fc.constantFrom('a', '"', ',', ';', ' ', '\t') }), fc.boolean())
  fc.assert(
    fc.property(fc.array(field, { minLength: 1 }), delimiter, (fields, separator) => {
      const written = fields.map(([text, quoted]) =>
        quoted || text.includes(separator) || text.startsWith('"') ? `"${text.replaceAll('"', '""')}"` : text,
      )
      t.deepEqual(
        fieldsOf(written.join(separator), separator),
        fields.map(([text]) => text),
      )
    }),
    { seed: 1 },
  )
})

test('malformed rows are refused', t => {
  for (const row of ['"open', '"a"b,c', 'a,"']) t.throws(() => fieldsOf(row, ','), { instanceOf: RowRefused })
  t.throws(() => itemOfRow(['a', 'b'], ['1'], []), { instanceOf: RowRefused })
  const item = itemOfRow(['n', '__proto__', 'e'], ['1', 'x', ''], [{ AttributeName: 'n', AttributeType: 'N' }])
  t.deepEqual(Object.entries(item), [
    ['n', { N: '1' }],
    ['__proto__', { S: 'x' }],
  ])
})
