/** Copies and compactions of a store's files, and damage to them. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import { isDamage } from '../../../server/engine/store/failure.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { filesIn, filesWith } from '../../encryption/helpers.ts'
import { readPage, rocksEngine } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const keyOf = (n: number) => Buffer.from(`key ${n}`)
/** An item shares its block, has a block of its own, or is in a file of large values. */
const sizeOf = (n: number) => [100, 7000, 40_000][n % 3]!

/** `write` gives the same text to all of its rows. */
async function given(t: ExecutionContext, rows: number) {
  const folder = await tempFolder(t)
  const engine = rocksEngine(t)
  const open = (name: string) => Store.open(engine, join(folder, name), 'p')
  async function create(name: string) {
    const store = await open(name)
    const write = (text: string, keys: Iterable<number>) => {
      for (const n of keys) store.writer.put(keyOf(n), { json: text.padEnd(sizeOf(n)), size: sizeOf(n) }, sizeOf(n))
      return store.commit()
    }
    await write('first version', Array(rows).keys())
    return { store, write }
  }
  return { folder, create, open, ...(await create('p')) }
}

test.serial('a copy has the rows of one commit, although writes continue', async t => {
  const { folder, store, write, open } = await given(t, 600)
  let isCopied = false
  const copying = store.copy(join(folder, 'copy')).finally(() => (isCopied = true))
  for (let round = 0; !isCopied; round++) await write(`round ${round}`, [0, 599])
  await copying
  const { reader } = await open('copy')
  const [first, middle, last] = [0, 1, 599].map(n => reader.get(keyOf(n))!.json.trim())
  t.is(first, last)
  t.is(middle, 'first version')
})

test.serial('a thorough compaction leaves no byte of deleted and replaced rows', async t => {
  const { store, write } = await given(t, 300)
  await store.compact(false)
  t.is(readPage(store).rows.length, 300, 'a range that has ended holds no file')
  t.notDeepEqual(await filesWith(store.path, 'first version'), [])
  for (let n = 150; n < 300; n++) store.writer.delete(keyOf(n), sizeOf(n))
  await write('second', Array(150).keys())
  await store.compact(true)
  t.deepEqual(await filesWith(store.path, 'first version'), [])
})

test.serial('no changed byte or lost end of a data file leads to a wrong answer (INV-F1)', async t => {
  const { store, create, open } = await given(t, 6)
  const reads: ((store: Store) => unknown)[] = [
    ({ reader }) => Array.from({ length: 7 }, (_, n) => reader.get(keyOf(n))),
    store => readPage(store, { splice: true }),
    store => readPage(store, { reverse: true }),
    ({ digests }) => digests.page('', undefined, 1e9),
  ]
  const expected = reads.map(read => read(store))
  const random = randomOf(1, 1)
  let noticed = 0
  for (let round = 0; round < 30; round++) {
    // A copy would be read from the engine's cache, which it shares with its original.
    const written = (await create(`${round}`)).store
    await written.close()
    const paths = (await filesIn(written.path)).filter(path => /\.(sst|blob)$/.test(path))
    const path = random.pick(paths.sort())
    const bytes = await readFile(path)
    const offset = random.below(bytes.length)
    bytes[offset]! ^= 1 << random.below(8)
    await writeFile(path, round % 5 === 0 ? bytes.subarray(0, offset) : bytes)
    let damaged: Store | undefined
    try {
      damaged = await open(`${round}`)
      // Nothing is read after the first damage, so the reads take turns at being first.
      for (const at of reads.keys().map(at => (round + at) % reads.length))
        t.deepEqual(reads[at]!(damaged), expected[at], `byte ${offset} of ${path}`)
    } catch (error) {
      t.true(isDamage(error), `byte ${offset} of ${path}: ${error}`)
      noticed += 1
    } finally {
      await damaged?.abandon()
    }
  }
  t.true(noticed > 25, `${noticed} changes were noticed`)
})
