/** The conversion of one file from the layout of format 4. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import test, { type ExecutionContext } from 'ava'
import { encodeEntry } from '../../../server/engine/partition/entry.ts'
import { type ConversionStep, conversionMethods } from '../../../server/engine/store/conversion/file-conversion.ts'
import { NewFile } from '../../../server/engine/store/conversion/new-file.ts'
import { isDamage } from '../../../server/engine/store/failure.ts'
import { CLUSTERED_FORMAT, FIRST_FORMAT, FORMAT } from '../../../server/engine/store/format.ts'
import { defineChecksum } from '../../../server/engine/store/layout/checksums.ts'
import { reencryptPage } from '../../../server/engine/store/reencrypt.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { DataKey } from '../../../server/ports/encryption/data-key.ts'
import { Keyring } from '../../../server/ports/encryption/keyring.ts'
import type { WrappedKeys } from '../../../server/ports/encryption/records.ts'
import { tempFolder } from '../../helpers/temp.ts'

const ROWS = 400
const SIZE = 9
const STEP_BYTES = 20_000

const keyOf = (n: number) => Buffer.concat([Buffer.of(n % 7, 0, 0, 0), Buffer.from(`key ${1000 + n}`)])
const imageOf = (n: number) => ({
  json: `{"a":{"S":"value ${1000 + n} é${' '.repeat(n % 50 ? 50 : 20_000)}"}}`,
  size: SIZE,
})

function rotate(keyring = new Keyring()): Keyring {
  const key = new DataKey()
  keyring.update({ keyId: key.id } as WrappedKeys, [key])
  return keyring
}

function open(path: string, keyring?: Keyring): Store {
  const store = new Store(path, 'p', 1e6, FORMAT, FIRST_FORMAT)
  if (keyring) store.encryption.attach(keyring)
  return store
}

/** Writes rows into every table of an old file. */
async function oldFile(t: ExecutionContext, keyring?: Keyring) {
  const folder = await tempFolder(t)
  const job = { partition: 'p', from: join(folder, 'old.db'), to: join(folder, 'new.db') }
  const store = open(job.from, keyring)
  const { writer } = store
  const entry = encodeEntry({ kind: 'epoch', node: 'n', epoch: 1, previous: '' })
  writer.transaction(() => {
    for (let n = 0; n < ROWS; n++) {
      writer.put(keyOf(n), imageOf(n))
      writer.putLocal(n % 2, keyOf(n), imageOf(-n))
      writer.countLocal(n % 2, 1, SIZE)
      writer.expiries.set(keyOf(n), 1 + ((n * 7919) % 101))
    }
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
    writer.changes.record({
      sequence: 2n ** 60n + 1n,
      byService: false,
      key,
      before: undefined,
      after: image,
      ...shown,
    })
    writer.changes.keep({ last: 2n ** 60n + 2n, bytes: entry, ...shown })
    writer.saveConsumed('source', 7)
    writer.saveDocument('name', { a: 1 })
    store.tail!.add(2, entry)
    writer.saveState({ position: 2, chain: 'chain', epoch: 1, items: ROWS, bytes: ROWS * SIZE })
  })
  writer.commit()
  return { job, store }
}

type Job = Awaited<ReturnType<typeof oldFile>>['job']

function convert(job: Job, afterStep: (step: ConversionStep) => void = () => {}): void {
  const methods = conversionMethods()
  try {
    for (let isDone = false; !isDone; ) {
      const step = methods.step(job, STEP_BYTES)
      afterStep(step)
      isDone = step.isDone
    }
  } finally {
    methods.end()
  }
}

function contentsOf({ digests, reader, tail, encryption, connection }: Store) {
  return {
    digest: digests.page('', undefined, Number.POSITIVE_INFINITY).digest,
    state: reader.state(),
    tail: tail!.read(0, 1e6),
    encryption: encryption.state,
    decisions: connection.arrays('SELECT number, tx FROM decision').all(),
    due: connection.arrays('SELECT time, key FROM expiry INDEXED BY expiry_time ORDER BY time, key').all(),
  }
}

function schemaOf({ connection }: Store) {
  return connection.arrays('SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name').all()
}

test('the new file has all rows of the snapshot, and the tables of a file that was created new', async t => {
  const { job, store } = await oldFile(t)
  const contents = contentsOf(store)
  const shares: number[] = []
  convert(job, ({ share }) => {
    shares.push(share)
    store.writer.transaction(() => store.writer.delete(keyOf(shares.length)))
    store.writer.commit()
  })
  store.close()
  t.true(shares.length > 10)
  t.deepEqual(
    shares,
    shares.toSorted((a, b) => a - b),
  )
  const converted = open(job.to)
  t.teardown(() => converted.close())
  t.false(converted.isOutdated)
  t.is(converted.reader.format(), CLUSTERED_FORMAT)
  t.deepEqual(contentsOf(converted), contents)
  t.deepEqual(schemaOf(converted), schemaOf(new Store(':memory:', 'p', 1e6)))
  converted.writer.transaction(() => {
    for (let n = 0; n < ROWS; n++) converted.writer.expiries.set(keyOf(n), n % 2 ? n : null)
  })
  t.deepEqual(converted.connection.arrays('PRAGMA integrity_check').get() as unknown, ['ok'])
})

for (const change of ['first encryption', 'rotation'])
  test(`a file is converted without its key in the middle of its ${change}, which then continues`, async t => {
    const keyring = change === 'rotation' ? rotate() : new Keyring()
    const { job, store } = await oldFile(t, keyring)
    rotate(keyring)
    store.writer.transaction(() => reencryptPage(store))
    const contents = contentsOf(store)
    t.like(contents.encryption, { phase: 'rows', hasPlaintext: change !== 'rotation' })
    store.close()
    convert(job)
    const converted = open(job.to, keyring)
    t.teardown(() => converted.close())
    t.deepEqual(contentsOf(converted), contents)
    while (converted.encryption.state!.phase === 'rows') converted.writer.transaction(() => reencryptPage(converted))
    t.is(contentsOf(converted).digest, contents.digest)
  })

const withSql = (sql: string) => (path: string) => {
  using database = new DatabaseSync(path)
  defineChecksum(database)
  database.exec(sql)
}

/** Overwrites the bytes at every occurrence of `text`. */
const withBytes = (text: string | Buffer, bytes: Buffer) => (path: string) => {
  const file = readFileSync(path)
  for (let at = file.indexOf(text); at >= 0; at = file.indexOf(text, at + 1)) bytes.copy(file, at)
  writeFileSync(path, file)
}

const DAMAGE: Record<string, [damage: (path: string) => void, message: RegExp]> = {
  'broken JSON': [withBytes('"value 1123', Buffer.from('!')), /neither JSON nor a ciphertext/],
  'a byte that is not UTF-8': [withBytes('value 1123', Buffer.of(0xff)), /not UTF-8/],
  'a ciphertext without encryption': [withSql("UPDATE item SET image = x'0102'"), /neither JSON nor a ciphertext/],
  'a row that was cut off': [withSql('UPDATE local_index SET size = 0'), /incomplete/],
  'a changed key': [withBytes('key 1123', Buffer.from('key 9')), /out of order/],
  'a page of zeros': [path => writeFileSync(path, readFileSync(path).fill(0, 8192, 2 * 8192)), /malformed/],
  // The index has the time, which is 5 for this item, in front of the key.
  'a changed index': [withBytes(Buffer.of(5, ...keyOf(79)), Buffer.of(6)), /differ from their index/],
}

for (const [name, [damage, message]] of Object.entries(DAMAGE))
  test(`${name} is reported as damage`, async t => {
    const { job, store } = await oldFile(t)
    store.writer.transaction(() => store.writer.expiries.set(keyOf(79), 5))
    store.close()
    damage(job.from)
    t.true(isDamage(t.throws(() => convert(job), { message })))
  })

for (const sql of ['DELETE FROM item WHERE length(image) > 1000', 'UPDATE local_index SET size = 8 WHERE number = 1'])
  test(`rows that do not match the stored counts are refused: ${sql}`, async t => {
    const { job, store } = await oldFile(t)
    store.close()
    withSql(sql)(job.from)
    t.throws(() => convert(job), { message: /do not match the stored counts/ })
  })

for (const [name, sql, message] of [
  ['a lost row', 'DELETE FROM token', /digests of token differ/],
  ['a changed row with a valid checksum', 'UPDATE consumed SET position = 8', /digests of consumed differ/],
  ['a changed image', "UPDATE item SET image = '{}'", /new file was not written correctly/],
] as const)
  test(`${name} in the new file fails the conversion, and is no damage of the old one`, async t => {
    const { job, store } = await oldFile(t)
    store.close()
    const bytes = readFileSync(job.from)
    const { finish } = NewFile.prototype
    NewFile.prototype.finish = function () {
      finish.call(this)
      withSql(sql)(job.to)
    }
    const error = t.throws(() => convert(job), { message })
    NewFile.prototype.finish = finish
    t.false(isDamage(error))
    t.true(readFileSync(job.from).equals(bytes))
  })
