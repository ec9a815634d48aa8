import { gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Items, TableChange, Tables } from '../../../server/cluster/state/database.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { BucketDenied, type Buckets } from '../../../server/ports/objects/objects.ts'
import { ImportJob } from '../../../server/services/backup/imports/import-job.ts'
import { type ImportRequest, Imports } from '../../../server/services/backup/imports/imports.ts'
import { AwkwardBuckets, type AwkwardStore } from '../../helpers/awkward-objects.ts'
import { likePzstd } from '../../helpers/zstd.ts'
import { parallelismOn } from '../jobs/parallelism.ts'
import { item } from '../partition/fixtures.ts'
import { realm } from './archived.ts'
import { given as led, tableRecord } from './fixtures.ts'

/** Registers an import of one file. `world.made` is the table, once it exists. */
async function given(
  buckets: Buckets,
  file: Buffer = Buffer.from(JSON.stringify({ Item: item('a', 1) })),
  format: ImportRequest['format'] = 'DYNAMODB_JSON',
  more: object = {},
  compression: ImportRequest['compression'] = 'NONE',
) {
  const { clock, leader, leaders, was } = await led()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const world = { made: undefined as TableRecord | undefined, isKnown: true, beforeActive: async () => {} }
  const tables = {
    find: () => (world.isKnown ? world.made : undefined),
    // The table becomes ACTIVE once the job has looked at the filled table.
    async latest() {
      if (world.made?.status !== 'CREATING' || world.made.filling) return world.made
      await world.beforeActive()
      return (world.made = { ...world.made, status: 'ACTIVE' })
    },
    refresh: async () => false,
    create: async (record: TableRecord) => (world.made = record),
    change: async (_: string, change: TableChange) => (world.made = change(world.made!, 0)),
    async delete(_: string, check: (current: TableRecord) => void) {
      const { made } = world
      check(made!)
      world.made = undefined
      return made!
    },
  } as Partial<Tables> as Tables
  const items = { write: (_, command) => leader.write(command) } as Items
  const shared = { metadata, clock, realm }
  const job = new ImportJob({
    ...shared,
    tables,
    items,
    buckets,
    logger: silent,
    leaders,
    parallelism: parallelismOn(metadata),
    random: systemRandom,
    ...more,
  })
  const imports = new Imports({ ...shared, random: systemRandom })
  const request: ImportRequest = { bucket: 'b', format, compression, parameters: {} }
  await (await buckets.open('b'))!.put('items', file)
  const { id } = await imports.create(tableRecord({ status: 'CREATING' }), request, id => id)
  const round = async () => {
    for (const { run } of await job.tasks()) await run(NEVER_ABORTED, () => {})
  }
  const rows = async () => [...(await was(() => true)).values()].map(json => JSON.parse(json))
  return { world, clock, round, rows, record: () => imports.find('Plain', id) }
}

test('an import waits until its table is in the catalog', async t => {
  const { world, round, record } = await given(new AwkwardBuckets())
  world.isKnown = false
  await t.throwsAsync(round, { message: /not known here yet/ })
  t.is((await record())!.status, 'IN_PROGRESS')
  world.isKnown = true
  await round()
  t.like(await record(), { status: 'COMPLETED', counts: { imported: 1 } })
  t.is(world.made!.filling, undefined)
})

test('an import ends only when its table is ACTIVE, and keeps its outcome if it is interrupted before', async t => {
  const file = Buffer.from(`${JSON.stringify({ Item: item('a', 1) })}\n{}`)
  const { world, round, record } = await given(new AwkwardBuckets(), file)
  world.beforeActive = () => Promise.reject(new NotLeading('interrupted'))
  await t.throwsAsync(round)
  t.like(world.made, { status: 'CREATING', filling: undefined })
  t.is((await record())!.status, 'IN_PROGRESS')
  world.beforeActive = async () => {}
  await round()
  t.is(world.made!.status, 'ACTIVE')
  t.like(await record(), { status: 'FAILED', counts: { imported: 1, errors: 1 } })
})

test('a filled table is kept when a repeated import is denied access', async t => {
  const buckets = new AwkwardBuckets()
  const { world, round, record } = await given(buckets)
  world.made = tableRecord({ status: 'ACTIVE' })
  buckets.open = async () => {
    throw new BucketDenied('not for you')
  }
  await round()
  t.like(await record(), { status: 'COMPLETED' })
  t.is(world.made.status, 'ACTIVE')
})

test('an import whose objects are denied fails, and leaves no table', async t => {
  const buckets = new AwkwardBuckets()
  const { world, round, record } = await given(buckets)
  const objects = await buckets.open('b')
  objects.get = () => {
    throw new BucketDenied('not for you')
  }
  await round()
  t.like(await record(), { status: 'FAILED', failure: { code: 'S3AccessDenied', message: 'not for you' } })
  t.is(world.made, undefined)
})

test('an import is abandoned after 15 minutes without progress, and leaves no table', async t => {
  const buckets = new AwkwardBuckets()
  const { world, clock, round, record } = await given(buckets, Buffer.alloc(100_000))
  const objects = await buckets.open('b')
  const failAfter = (minutes: number, lines: number, error = new Error('socket hang up')) => {
    clock.time += minutes * 60_000
    objects.get = async function* () {
      const line = `${JSON.stringify({ Item: item('a', 1) })}\n`
      yield Buffer.from(line.repeat(lines))
      throw error
    }
    return round()
  }
  for (const lines of [100, 100, 200, 200]) await t.throwsAsync(failAfter(lines === 100 ? 60 : 7, lines))
  await t.throwsAsync(failAfter(7, 100))
  await t.throwsAsync(failAfter(1, 0, new NotLeading('no leader')))
  t.is((await record())!.status, 'IN_PROGRESS')
  await failAfter(0, 0)
  t.like(await record(), { status: 'FAILED', failure: { code: 'InternalServerError' } })
  t.regex((await record())!.failure!.message, /15 minutes.*socket hang up/)
  t.is(world.made, undefined)
})

async function importFile(file: Buffer, format: ImportRequest['format']) {
  const { round, record, rows } = await given(new AwkwardBuckets(), file, format)
  await round()
  return { ...(await record())!, rows: await rows() }
}

const NAMES = ['Müller', 'Möller', 'Miller']
const FILES = [
  ['CSV', ['"p",s', ...NAMES.map(name => `${name},1`)]],
  ['DYNAMODB_JSON', NAMES.map(name => JSON.stringify({ Item: item(name, 1) }))],
  ['ION', NAMES.map(name => `{Item:{p:"${name}",s:1.}}`)],
] as const

for (const [format, lines] of FILES) {
  const text = lines.join('\n')

  test(`${format}: lines in Windows-1252 are errors and never merge into one item`, async t => {
    const result = await importFile(Buffer.from(text, 'latin1'), format)
    t.like(result, { status: 'FAILED', counts: { imported: 1, errors: 2 } })
    t.deepEqual(result.rows, [item('Miller', 1)])
  })

  test(`${format}: the failure names the file, line and cause of the first invalid item`, async t => {
    const { failure } = await importFile(Buffer.from(`\n${text}`, 'latin1'), format)
    const line = format === 'CSV' ? 3 : 2
    t.regex(
      failure!.message,
      new RegExp(`for more details. First error: items, line ${line}: The line is not valid UTF-8`),
    )
  })

  if (format !== 'CSV') {
    test(`${format}: several items on one line are imported`, async t => {
      t.like(await importFile(Buffer.from(lines.join('')), format), { status: 'COMPLETED', counts: { imported: 3 } })
    })
  }

  test(`${format}: a byte-order mark and all kinds of line ends are accepted`, async t => {
    for (const end of ['\n', '\r\n', '\r']) {
      const { status, rows } = await importFile(Buffer.from(`\uFEFF${lines.join(end)}`), format)
      t.is(status, 'COMPLETED')
      t.deepEqual(
        rows,
        NAMES.map(name => item(name, 1)),
      )
    }
  })

  test(`${format}: a file with another compression or encoding fails with the cause`, async t => {
    const files = { GZIP: gzipSync(text), ZSTD: zstdCompressSync(text), 'UTF-16': Buffer.from(text, 'utf16le') }
    for (const [cause, file] of Object.entries(files)) {
      const result = await importFile(file, format)
      t.like(result, { status: 'FAILED', counts: { imported: 0, errors: 1 } })
      t.regex(result.failure!.message, new RegExp(`^Cannot read items: .*${cause}`))
    }
  })
}

test('a quoted CSV field keeps its line breaks', async t => {
  const { rows } = await importFile(Buffer.from('p,s\n"a""\r\nb,2\n\nc",1\n5" disk,3\nd,4'), 'CSV')
  t.deepEqual(rows, [item('a"\r\nb,2\n\nc', 1), item('5" disk', 3), item('d', 4)])
})

test('an unusable CSV header fails with the cause', async t => {
  const causes = { 'p;s': /no column for the key p/, 'p,s,a,a': /twice/, 'p,s,Größe': /not valid UTF-8/ }
  for (const [header, cause] of Object.entries(causes))
    t.regex((await importFile(Buffer.from(header, 'latin1'), 'CSV')).failure!.message, cause)
})

test('with encryption, the log does not quote an invalid item', async t => {
  const file = Buffer.from(JSON.stringify({ Item: { ...item('a', 1), n: { N: 'private text' } } }))
  for (const isEnabled of [false, true]) {
    const logged: object[] = []
    const logger = { ...silent, warn: (fields: object) => logged.push(fields) }
    const encryption = { isEnabled, settings: {} }
    await (await given(new AwkwardBuckets(), file, 'DYNAMODB_JSON', { logger, encryption })).round()
    t.like(logged, [{ itemS3Pointer: { key: 'items', itemIndex: 0 } }])
    t.is(JSON.stringify(logged).includes('private text'), !isEnabled)
  }
})

const lineOf = (s: number) => Buffer.from(`${JSON.stringify({ Item: item('a', s) })}\n`)

test('all frames of a zstd file are imported, and an unreadable rest fails the import', async t => {
  const imported = async (...parts: Buffer[]) => {
    const { round, record } = await given(new AwkwardBuckets(), Buffer.concat(parts), 'DYNAMODB_JSON', {}, 'ZSTD')
    return round().then(record)
  }
  const [a, b] = [zstdCompressSync(lineOf(1)), zstdCompressSync(lineOf(2))]
  const whole = { status: 'COMPLETED', counts: { imported: 2 } }
  t.like(await imported(a, b), whole)
  t.like(await imported(likePzstd([1, 2].map(lineOf).map(String))), whole)
  for (const rest of [b.subarray(0, 9), lineOf(2)])
    t.like(await imported(a, rest), { status: 'FAILED', counts: { imported: 1, errors: 1 } })
})

/** The bucket has the files `items` and `more`. */
async function withTwoFiles() {
  const buckets = new AwkwardBuckets()
  const bucket = await buckets.open('b')
  await bucket.put('more', Buffer.concat([lineOf(2), lineOf(3)]))
  return { bucket, ...(await given(buckets)) }
}

test('an import that has read items outlasts refusals for 15 minutes', async t => {
  for (const passes of [true, false]) {
    const { bucket, clock, round, record } = await withTwoFiles()
    bucket.refuses = (_, name) => name === 'more'
    for (let i = 0; i < 3; i++) {
      await t.throwsAsync(round, { instanceOf: BucketDenied })
      bucket.refuses = () => true
      clock.time += 5 * 60_000
    }
    bucket.refuses = () => !passes
    await round()
    t.like(
      await record(),
      passes ? { status: 'COMPLETED', counts: { imported: 3 } } : { failure: { code: 'S3AccessDenied' } },
    )
  }
})

const CHANGES: Record<string, (bucket: AwkwardStore) => Promise<void>> = {
  removed: bucket => bucket.delete('more'),
  shortened: bucket => bucket.put('more', lineOf(2)),
  extended: bucket => bucket.put('more', Buffer.concat([2, 3, 4].map(lineOf))),
  replaced: bucket => bucket.put('more', Buffer.concat([4, 5].map(lineOf))),
}
const MODIFIED = 'ObjectModifiedInS3DuringImport'

for (const [how, change] of Object.entries(CHANGES)) {
  test(`an import fails if a file is ${how} between two attempts`, async t => {
    const { bucket, world, round, record } = await withTwoFiles()
    bucket.refuses = (_, name) => name === 'more'
    await t.throwsAsync(round)
    bucket.refuses = () => false
    await change(bucket).then(round)
    t.like(await record(), { status: 'FAILED', failure: { code: MODIFIED } })
    t.is(world.made, undefined)
  })

  test(`an import fails if a file is ${how} after the listing`, async t => {
    const { bucket, round, record } = await withTwoFiles()
    const get = bucket.get.bind(bucket)
    bucket.get = async function* (name) {
      await change(bucket)
      yield* get(name)
    }
    await round()
    t.like(await record(), { status: 'FAILED', failure: { code: how === 'removed' ? 'S3NoSuchKey' : MODIFIED } })
  })
}

test('an import fails if a download ends early, also at the end of a line', async t => {
  const { bucket, round, record } = await withTwoFiles()
  const get = bucket.get.bind(bucket)
  bucket.get = async function* (name) {
    yield* name === 'more' ? [lineOf(2)] : get(name)
  }
  await round()
  t.regex((await record())!.failure!.message, /more has 39 of the 78 bytes/)
})
