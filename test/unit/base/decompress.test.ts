import { hash } from 'node:crypto'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { type Compression, decompressed, decompressWhole, Undecodable } from '../../../server/base/files/decompress.ts'
import { skippableFrame } from '../../helpers/zstd.ts'

const streamed = (content: string | Buffer) =>
  zstdCompressSync(content, { params: { [constants.ZSTD_c_checksumFlag]: 1, [constants.ZSTD_c_contentSizeFlag]: 0 } })
const PARTS = {
  GZIP: [gzipSync('one'), gzipSync(''), gzipSync('two')],
  ZSTD: [skippableFrame(4), zstdCompressSync('one'), streamed(''), skippableFrame(0, 15), streamed('two')],
}
const FORMATS = ['GZIP', 'ZSTD'] as const
const undecodable = { instanceOf: Undecodable }

async function read(parts: Buffer[], size = 1 << 20, compression?: Compression): Promise<string> {
  const file = Buffer.concat(parts)
  const pieces = Array.from({ length: file.length / size + 1 }, (_, i) => file.subarray(i * size, (i + 1) * size))
  return Buffer.concat(await Array.fromAsync(decompressed(pieces, compression))).toString('latin1')
}

test('all members and frames are read, wherever the pieces end', async t => {
  for (const format of FORMATS)
    for (const size of [1, 2, 3, 5, 13, 1000]) t.is(await read(PARTS[format], size), 'onetwo', `${format} by ${size}`)
})

test('other input passes unchanged, unless a format is demanded', async t => {
  for (const text of ['', 'a', 'P*M,id\n']) {
    t.is(await read([Buffer.from(text)], 1), text)
    for (const format of FORMATS) await t.throwsAsync(read([Buffer.from(text)], 1, format), undecodable)
  }
})

test('frames with raw, repeated and compressed blocks are read, also if they fill the output exactly', async t => {
  const noise = hash('shake128', '', { outputLength: 200_000, outputEncoding: 'buffer' })
  const contents = [Buffer.alloc(1 << 16, 'ab'), Buffer.alloc(1 << 19), noise, Buffer.alloc(300, 'c')]
  for (const pack of [zstdCompressSync, streamed, gzipSync])
    for (let count = 1; count <= contents.length; count++) {
      const some = contents.slice(0, count)
      const parts = some.map(content => pack(content))
      t.true((await read(parts, 50_000)) === Buffer.concat(some).toString('latin1'))
    }
})

test('a file that ends within a member or frame is refused', async t => {
  for (const format of FORMATS)
    for (const [i, part] of PARTS[format].entries())
      for (let end = 1; end < part.length; end++) {
        const file = Buffer.concat([...PARTS[format].slice(0, i), part.subarray(0, end)])
        await t.throwsAsync(decompressWhole(file, format), undecodable, `${format}, part ${i}, ${end} bytes`)
      }
})

test('an unreadable rest is refused, and only gzip may be padded with zeros', async t => {
  const zeros = Buffer.alloc(5)
  for (const size of [1, 7, 1000]) {
    for (const parts of Object.values(PARTS))
      for (const rest of [[Buffer.from('x')], [Buffer.from('{"Item":{}}')], [zeros, ...parts]])
        await t.throwsAsync(read([...parts, ...rest], size), undecodable)
    t.is(await read([...PARTS.GZIP, zeros], size), 'onetwo')
    await t.throwsAsync(read([...PARTS.ZSTD, zeros], size), undecodable)
  }
})

test('a wrong checksum and a window above 128 MiB are refused, also in a later frame', async t => {
  const altered = streamed('two')
  altered[altered.length - 1]! ^= 1
  await t.throwsAsync(read([...PARTS.ZSTD, altered]), { ...undecodable, message: /checksum/ })
  const wide = streamed('two')
  wide[5] = (28 - 10) << 3
  await t.throwsAsync(read([...PARTS.ZSTD, wide]), { ...undecodable, message: /memory/ })
})

test('an endless input is read only as far as needed, and then closed', async t => {
  for (const pack of [gzipSync, zstdCompressSync]) {
    const gigabyte = Buffer.concat(Array(1024).fill(pack(Buffer.alloc(1 << 20))))
    const seen = { pieces: 0, isClosed: false }
    const endless = function* () {
      try {
        while (++seen.pieces) yield gigabyte
      } finally {
        seen.isClosed = true
      }
    }
    for await (const piece of decompressed(endless())) {
      t.true(piece.length <= 1 << 17)
      break
    }
    t.deepEqual(seen, { pieces: 1, isClosed: true })
  }
})

test('an error of the source is not mistaken for damage', async t => {
  const error = new Error('The connection was reset.')
  const broken = function* () {
    yield PARTS.GZIP[0]!.subarray(0, 12)
    throw error
  }
  await t.throwsAsync(Array.fromAsync(decompressed(broken())), { is: error })
})
