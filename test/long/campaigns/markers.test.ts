/** The search of `npm run campaign -- markers` finds what it must. */
import { writeFile } from 'node:fs/promises'
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { ITEM_MARKERS, VALUE } from '../../campaigns/markers/markers.ts'
import { search } from '../../campaigns/markers/search.ts'
import { tempFolder } from '../../helpers/temp.ts'

test('the search sees a marker in every encoding, and inside compressed blocks', async t => {
  const folder = await tempFolder(t)
  const text = Buffer.from(`${'mabcdef0123456789 '.repeat(50)}${VALUE}`.repeat(20))
  const contents = [
    ...['', 'a', 'ab'].map(before => btoa(`${before}${VALUE}.`)),
    ...[Buffer.from(VALUE).toString('hex'), Buffer.from(VALUE, 'utf16le'), Buffer.from(VALUE, 'utf16le').swap16()],
    ...[gzipSync(text), zstdCompressSync(text), deflateSync(text).toString('base64')],
  ]
  for (const [at, content] of contents.entries())
    await writeFile(`${folder}/${at}`, Buffer.concat(['before "', content, '" after'].map(part => Buffer.from(part))))
  await writeFile(`${folder}/other`, gzipSync(VALUE.slice(0, 10)))
  const { findings } = await search(folder, ITEM_MARKERS)
  t.deepEqual(findings.map(({ path }) => path).sort(), Object.keys(contents))
})
