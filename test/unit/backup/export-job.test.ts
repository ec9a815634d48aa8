import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { gunzipSync } from 'node:zlib'
import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { jobsPrefix } from '../../../server/cluster/jobs/account-jobs.ts'
import { JobRecord } from '../../../server/cluster/jobs/job-record.ts'
import { EXPORTS } from '../../../server/ports/metadata/keys.ts'
import { type Buckets, getWhole, type ObjectStore } from '../../../server/ports/objects/objects.ts'
import { S3Buckets, S3Connection } from '../../../server/ports/objects/s3/s3.ts'
import { ExportJob } from '../../../server/services/backup/exports/export-job.ts'
import type { ExportRecord, ExportRequest } from '../../../server/services/backup/exports/exports.ts'
import { AwkwardBuckets } from '../../helpers/awkward-objects.ts'
import { item, key, N, put, remove } from '../partition/fixtures.ts'
import { archived, realm } from './archived.ts'
import { all } from './fixtures.ts'

/** Runs an export, with a retry every minute, and returns its record and bucket. */
async function exported(
  { metadata, objects, clock, deps: { parallelism } }: Awaited<ReturnType<typeof archived>>,
  request: Partial<ExportRequest>,
  destination?: Buckets,
): Promise<{ record: ExportRecord; bucket: ObjectStore }> {
  const buckets = new AwkwardBuckets()
  const job = new ExportJob({ metadata, objects, buckets: destination ?? buckets, clock, realm, parallelism })
  const record: ExportRecord = {
    id: '01700000000000-1a2b3c4d',
    tableName: 'Plain',
    tableArn: 'the table',
    exportArn: 'the export',
    archive: { tableId: 'plain', archive: 'archive-1' },
    request: {
      type: undefined,
      time: clock.time,
      bucket: 'b',
      sse: 'AES256',
      format: 'DYNAMODB_JSON',
      asked: '',
      ...request,
    },
    status: 'IN_PROGRESS',
    startedAt: clock.time,
  }
  const name = `${jobsPrefix(EXPORTS, realm, 'Plain')}${record.id}`
  await metadata.commit({ guards: [], puts: [{ key: name, value: JSON.stringify(record) }] })
  for (let minute = 0; minute < 20; minute++)
    for (const task of await job.tasks()) await task.run(NEVER_ABORTED, () => {}).catch(() => (clock.time += 60_000))
  return { record: JSON.parse((await metadata.get(name))!.value), bucket: await buckets.open('b') }
}

async function linesOf(bucket: ObjectStore, prefix: string): Promise<unknown[]> {
  return (await textsOf(bucket, prefix)).map(line => JSON.parse(line))
}

async function textsOf(bucket: ObjectStore, prefix: string): Promise<string[]> {
  const files = await all(bucket.list(prefix))
  const texts = await Promise.all(files.map(async ({ name }) => gunzipSync(await getWhole(bucket, name)).toString()))
  return texts.flatMap(text => text.split('\n').slice(0, -1))
}

test('an incremental export contains the net change of each item', async t => {
  const world = await archived()
  const { leader, clock } = world
  for (const p of ['changed', 'deleted', 'untouched']) await leader.write(put(item(p, 1, { n: N(1) })))
  await world.round()
  const from = clock.now()
  await leader.write(put(item('changed', 1, { n: N(2) })))
  await leader.write(put(item('changed', 1, { n: N(3) })))
  await leader.write(put(item('new', 1)))
  await leader.write(put(item('brief', 1)))
  await leader.write(remove(key('brief', 1)))
  await leader.write(remove(key('deleted', 1)))
  const time = clock.now()
  await leader.write(put(item('untouched', 1, { n: N(9) })))
  await world.round()
  const { record, bucket } = await exported(world, {
    type: 'INCREMENTAL_EXPORT',
    from,
    time,
    view: 'NEW_AND_OLD_IMAGES',
    prefix: 'p',
  })
  t.like(record, {
    status: 'COMPLETED',
    result: { items: 3, manifest: `p/AWSDynamoDB/${record.id}/manifest-summary.json` },
  })
  const lines = (await linesOf(bucket, 'p/AWSDynamoDB/data/')) as { Metadata: object; Keys: { p: { S: string } } }[]
  const byName = Object.fromEntries(lines.map(({ Metadata, ...line }) => [line.Keys.p.S, line as object]))
  const now = item('changed', 1, { n: N(3) })
  t.deepEqual<object, object>(byName, {
    changed: { Keys: key('changed', 1), NewImage: now, OldImage: item('changed', 1, { n: N(1) }) },
    deleted: { Keys: key('deleted', 1), OldImage: item('deleted', 1, { n: N(1) }) },
    new: { Keys: key('new', 1), NewImage: item('new', 1) },
  })
  for (const { Metadata } of lines) {
    const micros = Number((Metadata as { WriteTimestampMicros: { N: string } }).WriteTimestampMicros.N)
    t.true(micros >= from * 1000 && micros < time * 1000)
  }
  const summary = JSON.parse((await getWhole(bucket, record.result!.manifest)).toString())
  t.like(summary, {
    version: '2023-08-01',
    exportFromTime: new Date(from).toISOString(),
    exportToTime: new Date(time).toISOString(),
    outputView: 'NEW_AND_OLD_IMAGES',
    exportType: 'INCREMENTAL_EXPORT',
    itemCount: 3,
  })
  t.false(Object.hasOwn(summary, 'exportTime'))
  const news = await exported(world, { type: 'INCREMENTAL_EXPORT', from, time, view: 'NEW_IMAGE' })
  const kept = (await linesOf(news.bucket, 'AWSDynamoDB/data/')) as object[]
  t.is(kept.length, 3)
  t.false(kept.some(line => Object.hasOwn(line, 'OldImage')))
  const ion = await exported(world, {
    type: 'INCREMENTAL_EXPORT',
    from,
    time,
    view: 'NEW_AND_OLD_IMAGES',
    format: 'ION',
  })
  t.is(ion.record.result!.items, 3)
  const deleted = (await textsOf(ion.bucket, 'AWSDynamoDB/data/')).find(line => line.includes('"deleted"'))
  t.regex(deleted!, /^\$ion_1_0 \{Record:\{Metadata:\{WriteTimestampMicros:\d+d\d+\},Keys:\{.+\},OldImage:\{.+\}\}\}$/)
})

test('an empty export has one data file', async t => {
  const world = await archived()
  await world.round()
  const { record, bucket } = await exported(world, { time: world.clock.time })
  t.like(record, { status: 'COMPLETED', result: { items: 0, bytes: 0 } })
  t.deepEqual(await linesOf(bucket, `AWSDynamoDB/${record.id}/data/`), [])
  t.is((await all(bucket.list(`AWSDynamoDB/${record.id}/data/`))).length, 1)
})

test('late progress does not change a finished job', async t => {
  const world = await archived()
  await world.round()
  const { record } = await exported(world, {})
  const name = `${jobsPrefix(EXPORTS, realm, 'Plain')}${record.id}`
  await new JobRecord<ExportRecord>(world, name).update({ written: 7 })
  t.deepEqual(JSON.parse((await world.metadata.get(name))!.value), record)
})

test('an export from a damaged archive fails', async t => {
  const world = await archived()
  await world.leader.write(put(item('a', 1)))
  await world.round()
  for (const name of await world.names()) if (name.includes('rows-')) await world.objects.put(name, Buffer.of(1))
  const { record } = await exported(world, {})
  t.is(record.status, 'FAILED')
})

test('an export to an unreachable S3 fails with the cause after 15 minutes', async t => {
  const server = createServer(socket => socket.on('data', () => socket.destroy())).listen(0, '127.0.0.1')
  await once(server, 'listening')
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b', AWS_EC2_METADATA_DISABLED: 'true' })
  delete process.env.AWS_PROFILE
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const s3 = new S3Connection({ endpoint, region: 'us-east-1', attempts: 1 })
  t.teardown(() => s3.close().then(() => void server.close()))
  const { record } = await exported(await archived(), {}, new S3Buckets(s3))
  t.like(record, { status: 'FAILED', failure: { code: 'InternalServerError' } })
  t.regex(record.failure!.message, /socket hang up|ECONNRESET/)
  t.is(Math.floor((record.endedAt! - record.startedAt) / 60_000), 15)
})

test('an incremental export filters by the latest image, and projects both images', async t => {
  const world = await archived()
  const { leader, clock } = world
  const write = (s: number, n: number, p = 'p') => leader.write(put(item(p, s, { n: N(n) })))
  for (const [s, n] of [
    [1, 0],
    [2, 1],
    [3, 1],
    [4, 0],
  ])
    await write(s!, n!)
  await world.round()
  const from = clock.now()
  await Promise.all([
    write(1, 1),
    write(2, 0),
    write(1, 1, 'other'),
    ...[3, 4].map(s => leader.write(remove(key('p', s)))),
  ])
  const time = clock.now()
  await world.round()
  const filter = {
    KeyConditionExpression: 'p = :p',
    FilterExpression: 'n = :one',
    ProjectionExpression: 'n',
    ExpressionAttributeValues: { ':p': { S: 'p' }, ':one': N(1) },
  }
  const { record, bucket } = await exported(world, { from, time, view: 'NEW_AND_OLD_IMAGES', filter })
  t.is(record.result!.items, 2)
  t.deepEqual(
    ((await linesOf(bucket, 'AWSDynamoDB/data/')) as { Metadata: object }[]).map(({ Metadata, ...line }) => line),
    [
      { Keys: key('p', 1), NewImage: { n: N(1) }, OldImage: { n: N(0) } },
      { Keys: key('p', 3), OldImage: { n: N(1) } },
    ],
  )
})

test('an export that has written items outlasts refusals for 15 minutes', async t => {
  const world = await archived()
  await world.leader.write(put(item('a', 1)))
  await world.round()
  const buckets = new AwkwardBuckets()
  const bucket = await buckets.open('b')
  const refusedFor = async (minutes: number) => {
    const end = world.clock.time + minutes * 60_000
    bucket.refuses = (_, name) => name.includes('manifest') && world.clock.time < end
    return (await exported(world, {}, buckets)).record
  }
  t.like(await refusedFor(10), { status: 'COMPLETED', result: { items: 1 } })
  t.like(await refusedFor(18), { status: 'FAILED', failure: { code: 'S3AccessDenied' } })
})
