/** The conversion of single files, which the stores of the released versions have written. */
import { copyFileSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import test, { type ExecutionContext } from 'ava'
import { randomOf } from '../../../scripts/harness/random.ts'
import type { Engine } from '../../../server/engine/store/engines/engine.ts'
import { RocksEngine } from '../../../server/engine/store/engines/rocksdb/rocksdb.ts'
import { isDamage } from '../../../server/engine/store/failure.ts'
import { loadPageToReencrypt } from '../../../server/engine/store/reencrypt.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { type ConversionJob, conversionMethods } from '../../../server/migrations/sqlite/file-conversion.ts'
import { defineChecksums } from '../../../server/migrations/sqlite/sqlite-checksums.ts'
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { Keyring } from '../../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../../server/ports/encryption/records.ts'
import { type Released, releasedCode } from '../../helpers/released-stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const ROWS = 400
const SIZE = 9
const STEP_BYTES = 50_000
const DIGEST_BYTES = 3000

const first = await releasedCode('58eddbf')
const second = await releasedCode('b98f5b0')
const third = await releasedCode('edcc1d84')
const engine = new RocksEngine()
test.after.always(() => Promise.all([engine.close(), ...[first, second, third].map(code => code.remove())]))

type Version = { code: Released; format: number }
const FORMAT_4: Version = { code: third, format: 4 }
const FORMAT_5: Version = { code: third, format: 5 }
const VERSIONS: Record<string, Version> = {
  '0.1': { code: first, format: 4 },
  '0.2': { code: second, format: 4 },
  '0.3 with format 4': FORMAT_4,
  '0.3 with format 5': FORMAT_5,
}

const keyOf = (n: number) => Buffer.concat([Buffer.of(n % 7, 0, 0, 0), Buffer.from(`key ${1000 + n}`)])
/** A few images are stored in pieces, and one is too large for that. */
const paddingOf = (n: number) => (n === 77 ? 100_000 : n % 50 ? 50 : 20_000)
const imageOf = (n: number) => ({ json: `{"a":{"S":"value ${1000 + n} é${' '.repeat(paddingOf(n))}"}}`, size: SIZE })

/** The same keys, for the released code and for this one. */
class Keys {
  readonly current = new Keyring()
  readonly released
  newest: DataKey | undefined
  readonly #code: Released

  constructor(code: Released) {
    this.#code = code
    this.released = new code.Keyring()
  }

  rotate(): this {
    const key = new DataKey()
    this.newest = key
    this.current.update({ keyId: key.id } as WrappedKeys, [key])
    this.released.update({ keyId: key.id }, [new this.#code.DataKey(key.export())])
    return this
  }
}

/** Writes rows into every table of an old file. */
async function oldFile(t: ExecutionContext, { code, format }: Version, keys?: Keys) {
  const folder = await tempFolder(t)
  const job = { partition: 'p', from: join(folder, 'old.db'), to: join(folder, 'new') }
  const store = code.open(job.from, 'p', format)
  if (keys) store.encryption.attach(keys.released)
  const { writer } = store
  const entry = code.encodeEntry({ kind: 'epoch', node: 'n', epoch: 1, previous: '' })
  writer.transaction(() => {
    for (let n = 0; n < ROWS; n++) {
      writer.put(keyOf(n), imageOf(n))
      writer.putLocal(n % 2, keyOf(n), imageOf(-n))
      writer.countLocal(n % 2, 1, SIZE)
      writer.expiries.set(keyOf(n), n === 79 ? 5 : 6 + ((n * 7919) % 101))
      if (format === 5) writer.stamps.set(keyOf(n), { time: n, origin: 'a', deletedAt: n % 3 ? undefined : n })
    }
    if (format === 5) writer.stamps.offer([keyOf(1), keyOf(2)], 1)
    const [key, image, shown] = [keyOf(1), imageOf(-1), { time: 1, oldImages: true, newImages: true }]
    const locks = [
      { key, changes: true, image },
      { key: keyOf(2), changes: false, image: undefined },
    ]
    writer.transactions.prepare({ transaction: 'prepared', ticket: 'ticket', home: 'home', locks })
    for (const transaction of ['forgotten', 'decided'])
      writer.transactions.decide({ transaction, outcome: 'committed', time: 1, participants: [] })
    writer.transactions.forgetDecision('forgotten')
    writer.transactions.saveToken({ token: 'with \0 and \ud800', request: 'request', expires: 5, units: [1] })
    writer.changes.open('label', 2n ** 60n)
    const change = { sequence: 2n ** 60n + 1n, byService: false, key, before: undefined, after: image }
    writer.changes.record({ ...change, ...shown })
    writer.changes.keep({ last: 2n ** 60n + 2n, bytes: entry, ...shown })
    writer.saveConsumed('source', 7)
    writer.saveDocument('name', { a: 1 })
    for (const position of [1, 2]) store.tail.add(position, entry)
    writer.saveState({ position: 2, chain: 'chain', epoch: 1, items: ROWS, bytes: ROWS * SIZE })
  })
  writer.commit()
  return { job, store }
}

/** Returns the share after each step. */
async function convert(job: ConversionJob, through: Engine = engine): Promise<number[]> {
  const methods = conversionMethods(through)
  const shares: number[] = []
  try {
    while (shares.at(-1) !== 1) shares.push((await methods.step(job, STEP_BYTES)).share)
    return shares
  } finally {
    await methods.end()
  }
}

async function openConverted(t: ExecutionContext, { to }: ConversionJob, keys?: Keys): Promise<Store> {
  const store = await Store.open(engine, to, 'p', { tailBytes: 1e6 })
  t.teardown(() => store.abandon())
  if (keys) store.encryption.attach(keys.current)
  return store
}

/** The pages of digests are those with which replicas of different versions are compared. */
function contentsOf({ digests, reader, tail, transactions }: Store) {
  const pages = [digests.page('', undefined, DIGEST_BYTES)]
  while (pages.at(-1)!.next) pages.push(digests.page('', pages.at(-1)!.next, DIGEST_BYTES))
  return {
    pages: pages.map(({ digest, next }) => [digest, next]),
    state: { ...reader.state() },
    tail: tail!.read(0, 1e6).map(({ position, bytes }) => [position, Buffer.from(bytes)]),
    decision: transactions.decision('decided')?.outcome,
  }
}

for (const [name, version] of Object.entries(VERSIONS)) {
  for (const isEncrypted of version.code.Keyring ? [false, true] : [false])
    test(`${name}: all ${isEncrypted ? 'encrypted' : 'plain'} rows are converted, also from a WAL`, async t => {
      const keys = isEncrypted ? new Keys(version.code).rotate() : undefined
      const { job, store } = await oldFile(t, version, keys)
      const contents = contentsOf(store)
      // These files are what a killed process leaves.
      const from = `${job.from}.killed`
      for (const part of ['', '-wal']) copyFileSync(job.from + part, from + part)
      store.close()
      t.true(statSync(`${from}-wal`).size > statSync(from).size)
      const shares = await convert({ ...job, from })
      t.true(shares.length > 10)
      t.deepEqual(
        shares,
        shares.toSorted((a, b) => a - b),
      )
      const converted = await openConverted(t, job, keys)
      t.is(converted.reader.format(), version.format)
      t.deepEqual(contentsOf(converted), contents)
      t.like(converted.transactions.token('with \0 and \ud800'), { request: 'request', expires: 5 })
      const { items: due } = await converted.expiries.due({ expires: 0, key: Buffer.alloc(0) }, 1000, 1000)
      t.deepEqual([due.length, due[0]], [ROWS, { expires: 5, key: keyOf(79) }])
    })

  for (const change of version.code.Keyring ? ['first encryption', 'rotation'] : [])
    test(`${name}: a file is converted without its key in the middle of its ${change}, which continues`, async t => {
      const keys = change === 'rotation' ? new Keys(version.code).rotate() : new Keys(version.code)
      const { job, store } = await oldFile(t, version, keys)
      keys.rotate()
      for (let page = 0; page < 3; page++) store.writer.transaction(() => version.code.reencryptPage(store))
      const contents = contentsOf(store)
      const state = { phase: 'rows', hasPlaintext: change !== 'rotation', keys: keys.current.wrapped }
      t.like(store.encryption.state, state)
      store.close()
      await convert(job)
      const converted = await openConverted(t, job, keys)
      t.like(converted.encryption.state, state)
      t.deepEqual(contentsOf(converted), contents)
      while (converted.encryption.state!.phase === 'rows')
        converted.writer.transaction(await loadPageToReencrypt(converted))
      const newest = new Keyring()
      newest.update(keys.current.wrapped!, [keys.newest!])
      converted.encryption.attach(newest)
      t.deepEqual(contentsOf(converted), contents)
    })
}

const withSql = (sql: string) => (path: string) => {
  using database = new DatabaseSync(path)
  defineChecksums(database)
  database.exec(sql)
}

/** Overwrites the bytes at every occurrence of `text`. */
const withBytes = (text: string | Buffer, bytes: Buffer) => (path: string) => {
  const file = readFileSync(path)
  for (let at = file.indexOf(text); at >= 0; at = file.indexOf(text, at + 1)) bytes.copy(file, at)
  writeFileSync(path, file)
}

type Damage = [damage: (path: string) => void, ofFormat4: RegExp | undefined, ofFormat5?: RegExp]
const CHECKSUM = /does not match its checksum/

/** Format 4 has no checksums, so it cannot reveal a changed letter. */
const DAMAGE: Record<string, Damage> = {
  'broken JSON': [withBytes('"value 1123', Buffer.from('!')), /not JSON/, CHECKSUM],
  'a byte that is not UTF-8': [withBytes('value 1123', Buffer.of(0xff)), /not UTF-8/, CHECKSUM],
  'a changed letter': [withBytes('value 1123', Buffer.from('w')), undefined, CHECKSUM],
  'a changed document': [withBytes('{"a":1}', Buffer.from('{"b')), undefined, CHECKSUM],
  'a ciphertext without encryption': [withSql("UPDATE item SET image = x'0102'"), /incomplete/, CHECKSUM],
  'a row that was cut off': [withSql('UPDATE local_index SET size = 0'), /incomplete/, CHECKSUM],
  'a changed key': [withBytes('key 1123', Buffer.from('key 9')), /out of order/, CHECKSUM],
  'a page of zeros': [path => writeFileSync(path, readFileSync(path).fill(0, 8192, 2 * 8192)), /malformed/],
  'half a file': [path => truncateSync(path, statSync(path).size / 2), /malformed/],
  // The index has the time, which is 5 for this item, in front of the key.
  'a changed index': [withBytes(Buffer.of(5, ...keyOf(79)), Buffer.of(6)), /malformed/],
  'lost rows': [withSql('DELETE FROM item WHERE length(image) > 1000'), /rows of \d+ bytes instead of/, CHECKSUM],
  'changed sizes': [withSql('UPDATE local_index SET size = 8'), /local index 0 has .* instead of/, CHECKSUM],
}

for (const [name, [damage, ofFormat4, ofFormat5 = ofFormat4]] of Object.entries(DAMAGE))
  for (const version of ofFormat4 ? [FORMAT_4, FORMAT_5] : [FORMAT_5])
    test(`${name} in format ${version.format} is reported as damage`, async t => {
      const { job, store } = await oldFile(t, version)
      store.close()
      damage(job.from)
      t.true(isDamage(await t.throwsAsync(convert(job), { message: version === FORMAT_4 ? ofFormat4 : ofFormat5 })))
    })

test('no changed bit in a file of format 5 becomes a wrong row', async t => {
  const { job, store } = await oldFile(t, FORMAT_5)
  const contents = contentsOf(store)
  store.close()
  const intact = readFileSync(job.from)
  const random = randomOf(1, 0)
  let refused = 0
  for (let round = 0; round < Number(process.env.TAVOLA_TEST_ROUNDS ?? 30); round++) {
    const bytes = Buffer.from(intact)
    // Each page begins with its structure and ends with rows.
    const page = 8192 * random.below(bytes.length / 8192)
    const at = page + (random.chance(0.5) ? random.below(24) : 8191 - random.below(200))
    bytes[at]! ^= 1 << random.below(8)
    writeFileSync(job.from, bytes)
    const attempt = { ...job, to: `${job.to}.${round}` }
    const error = await convert(attempt).catch(error => error)
    if (error instanceof Error) {
      t.true(isDamage(error), `byte ${at}: ${error.message}`)
      refused += 1
    } else t.deepEqual(contentsOf(await openConverted(t, attempt)), contents, `byte ${at}`)
  }
  t.true(refused > 10)
})

const changeRows = (change: (store: Store) => void) => async (path: string) => {
  const store = await Store.open(engine, path, 'p')
  store.writer.transaction(() => change(store))
  await store.close()
}

async function changeByte(path: string): Promise<void> {
  for (const name of readdirSync(join(path, 'rows')).filter(name => name.endsWith('.sst')))
    withBytes('value 1123', Buffer.from('w'))(join(path, 'rows', name))
}

for (const [name, harm, message] of [
  ['a lost row', changeRows(({ tables }) => tables.get('token').remove(1)), /digests of token differ/],
  ['a changed row', changeRows(({ writer }) => writer.saveConsumed('source', 8)), /digests of consumed differ/],
  ['a changed byte', changeByte, /new files were not written correctly/],
] as const)
  test(`${name} in the new files fails the conversion, and is no damage of the old one`, async t => {
    const { job, store } = await oldFile(t, FORMAT_5)
    store.close()
    const bytes = readFileSync(job.from)
    let openings = 0
    const harming: Engine = {
      async open(path, partition) {
        if (++openings === 2) await harm(path)
        return engine.open(path, partition)
      },
      close: async () => {},
    }
    t.false(isDamage(await t.throwsAsync(convert(job, harming), { message })))
    t.true(readFileSync(job.from).equals(bytes))
  })
