/** The leader's side of streams. */

import test from 'ava'
import type { StreamViewType } from '../../../server/data/model/schema.ts'
import type { ChangeRow } from '../../../server/engine/partition/command.ts'
import type { PartitionSchema } from '../../../server/engine/partition/schema.ts'
import { changesFrom } from '../../../server/engine/partition/stream-records.ts'
import { sequenceOf } from '../../../server/engine/store/changes.ts'
import { item, N, PLAIN, partitionSchema, put } from '../partition/fixtures.ts'
import { commitOf, movableClock } from '../transactions/partition-group.ts'
import { type LedPartition, lead, settled } from './fakes.ts'
import { trimAll } from './steps.ts'

const MANY = 1000

/** An undefined `label` means that the table has no stream. */
function schemaOf(version: number, label?: string, viewType: StreamViewType = 'NEW_AND_OLD_IMAGES'): PartitionSchema {
  const stream = label === undefined ? undefined : { label, viewType }
  return partitionSchema({ ...PLAIN, stream }, {}, { version })
}

const write = (y: number, key = 'a') => put(item(key, 1, { y: N(y) }))
const read = async ({ leader }: LedPartition, label: string, from = 0n, limit = MANY) =>
  (await leader.changes.read({ label, from, limit, maxBytes: 1e6 }))!
const valuesOf = (rows: ChangeRow[]) => rows.map(({ newImage }) => Number(JSON.parse(newImage!).y.N))
const values = async (led: LedPartition, label: string) => valuesOf((await read(led, label)).rows)

test('writes keep their order relative to a schema change while the log is slow', async t => {
  const led = await lead({ schema: schemaOf(1) })
  const { leader, log } = led
  t.is(leader.changes.shard('one'), undefined)
  log.close()
  const work: Promise<unknown>[] = []
  // There are more batches than the pipeline holds, so some writes wait.
  for (const [version, label] of [
    [2, 'one'],
    [3, undefined],
    [4, 'two'],
    [5, undefined],
  ] as const) {
    for (let turn = 0; turn < 6; turn++) {
      work.push(leader.write(write(version * 10 + turn)))
      await settled()
    }
    work.push(leader.adopt(schemaOf(version, label)))
    work.push(leader.write(write(version * 10 + 9)))
    work.push(leader.transactions.commit(commitOf(`t${version}`, [write(version, 'b')])))
  }
  await log.pass()
  await Promise.all(work)
  for (const [label, first] of [
    ['one', 29],
    ['two', 49],
  ] as const) {
    const { rows } = await read(led, label)
    const single = rows.filter(row => row.key[4] === 'a'.charCodeAt(0))
    t.deepEqual(valuesOf(single), [first, ...[1, 2, 3, 4, 5, 6].map(i => first + i)])
    for (const [i, row] of single.entries()) if (i > 0) t.is(row.oldImage, single[i - 1]!.newImage)
    t.deepEqual(valuesOf(rows.filter(row => !single.includes(row))), [Math.floor(first / 10)])
  }
  leader.stop('the test is over')
})

test('a new leader, with or without its file, has the same changes', async t => {
  const led = await lead({ schema: schemaOf(1, 's') })
  for (let i = 0; i < 5; i++) await led.leader.write(write(i))
  const before = (await read(led, 's')).rows
  led.leader.stop('moved')
  const { log, store } = led
  for (const options of [{ log, store }, { log }]) {
    const next = await lead({ ...options, schema: schemaOf(1, 's') })
    t.deepEqual((await read(next, 's')).rows, before)
    next.leader.stop('moved')
  }
})

test('a reader resumes at its position and sees the end of a closed shard', async t => {
  const led = await lead({ schema: schemaOf(1, 's') })
  const { leader } = led
  const state = leader.changes.shard('s')!
  t.is(state.until, undefined)
  const empty = await read(led, 's')
  t.deepEqual([empty.rows, empty.resume], [[], state.next])
  for (let i = 0; i < 5; i++) await leader.write(write(i))
  const first = await read(led, 's', empty.resume, 2)
  t.is(first.rows.length, 2)
  const rest = await read(led, 's', first.resume)
  t.is(rest.rows.length, 3)
  t.is((await read(led, 's', rest.resume)).resume, rest.resume)
  await leader.adopt(schemaOf(2))
  await leader.write(write(9))
  const last = await read(led, 's', rest.resume)
  t.deepEqual([last.rows, last.resume], [[], undefined])
  t.is((await read(led, 's', 0n, 5)).rows.length, 5)
  t.is(await leader.changes.read({ label: 'none', from: 0n, limit: 1, maxBytes: 1 }), undefined)
  leader.stop('the test is over')
})

test('the cache of recent changes agrees with the file', async t => {
  const long = put(item('a', 1, { x: { S: 'long '.repeat(2000) } }))
  for (const viewType of ['NEW_AND_OLD_IMAGES', 'NEW_IMAGE', 'OLD_IMAGE', 'KEYS_ONLY'] as const) {
    const led = await lead({ schema: schemaOf(1, 's', viewType) })
    const { leader, store } = led
    const told: ChangeRow[] = []
    let from = 0n
    const follow = async (limit: number) => {
      const { rows, resume } = await read(led, 's', from, limit)
      told.push(...rows)
      from = resume!
    }
    for (let i = 0; i < 60; i++) {
      // Now and then an old image that is too long for the entry, a second reader, and a schema.
      void leader.write(i % 17 === 0 ? long : write(i, `${i % 5}`))
      if (i % 3 !== 0) await leader.write(write(i))
      if (i % 19 === 0) await leader.adopt(schemaOf(2 + i, 's', viewType))
      if (i % 7 === 0) await read(led, 's', from + 3n, 1)
      if (i % 4 !== 0) await follow(i % 11 === 0 ? 1 : MANY)
    }
    while (told.length < (await read(led, 's')).rows.length) await follow(MANY)
    t.deepEqual(told.map(plain), [...changesFrom(store.changes.rows(0n, 2n ** 62n), 0n)].map(plain))
    leader.stop('the test is over')
  }
})

/** The file gives bytes, the leader's memory a Buffer. */
function plain(row: ChangeRow): object {
  return { ...row, key: Buffer.from(row.key).toString('hex') }
}

test('expired changes and ended streams are trimmed', async t => {
  const { clock, advance } = movableClock()
  const led = await lead({ schema: schemaOf(1, 'one'), clock })
  const { leader, store } = led
  for (let i = 0; i < 450; i++) void leader.write(write(i, `${i}`))
  await leader.write(write(1, 'last'))
  const start = clock.now()
  await leader.adopt(schemaOf(2, 'two'))
  advance(1000)
  await leader.write(write(7))
  await trimAll(leader, start - 60_000)
  t.is((await read(led, 'one')).rows.length, 451)
  t.is((await read(led, 'one')).trimmed, 0n)
  await trimAll(leader, clock.now() - 500)
  t.is(leader.changes.shard('one'), undefined)
  t.deepEqual(await values(led, 'two'), [7])
  t.true(leader.changes.shard('two')!.trimmed > 0n)
  t.true(leader.changes.shard('two')!.trimmed < (await read(led, 'two')).rows[0]!.sequence)
  t.deepEqual(
    store.changes.streams().map(({ label }) => label),
    ['two'],
  )
  t.is(leader.changes.shard('two')!.next, sequenceOf(led.applier.state.position + 1))
  leader.stop('the test is over')
  await t.throwsAsync(trimAll(leader, clock.now() + 5000), { name: 'NotLeading' })
})

for (const viewType of ['KEYS_ONLY', 'NEW_IMAGE'] as const)
  test(`a closed shard of ${viewType} reports its last change, also after it has expired`, async t => {
    const led = await lead({ schema: schemaOf(1, 'one', viewType) })
    const { leader } = led
    for (const y of [1, 2]) await leader.write(write(y))
    t.is(leader.changes.shard('one')!.last, undefined)
    await leader.adopt(schemaOf(2, 'empty', viewType))
    await leader.adopt(schemaOf(3, 'two', viewType))
    await leader.write(write(3))
    const { rows, until } = await read(led, 'one')
    const lasts = () => ['one', 'empty'].map(label => leader.changes.shard(label)!.last)
    t.deepEqual(lasts(), [rows[1]!.sequence, undefined])
    await trimAll(leader, Number.MAX_SAFE_INTEGER, until! - 1n)
    t.deepEqual((await read(led, 'one')).rows, [])
    t.deepEqual(lasts(), [rows[1]!.sequence, undefined])
    leader.stop('the test is over')
  })
