import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Leaders } from '../../../server/cluster/state/leaders.ts'
import { rowKey } from '../../../server/data/codec/key.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { WriteCommand } from '../../../server/engine/partition/command.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { getWhole } from '../../../server/ports/objects/objects.ts'
import { changesOfPart } from '../../../server/services/backup/snapshots/changes.ts'
import { type CutDeps, cutTable } from '../../../server/services/backup/snapshots/cut.ts'
import {
  type Manifest,
  objectsOf,
  readManifest,
  writeManifest,
} from '../../../server/services/backup/snapshots/manifest.ts'
import { packEntries } from '../../../server/services/backup/snapshots/segment.ts'
import type { Later } from '../../../server/services/backup/snapshots/state.ts'
import { Damaged, putVerified } from '../../../server/services/backup/snapshots/verified-objects.ts'
import { AwkwardStore } from '../../helpers/awkward-objects.ts'
import fc from '../../helpers/fast-check.ts'
import { command } from '../partition/arbitraries.ts'
import { item, N, PLAIN, put, S } from '../partition/fixtures.ts'
import { all, type Given, given, tableRecord, textsAt } from './fixtures.ts'

/** So large that a page of rows holds three of them. */
const BALLAST = S('x'.repeat(100_000))
const keyOf = (json: string) => rowKey(PLAIN.key, JSON.parse(json) as Item).toString('hex')
const rowsOf = (texts: string[]) => new Map(texts.map(json => [keyOf(json), json]))

/** Does the writes, some at a time, giving others a turn now and then. */
async function write({ leader }: Given, commands: WriteCommand[], pause: () => Promise<unknown>): Promise<void> {
  for (const each of commands) {
    const done = leader.write(each).catch(error => {
      if (!(error instanceof DynamoError)) throw error
    })
    await Promise.race([done, pause()])
    await done
  }
}

async function take(table: TableRecord, deps: Omit<CutDeps, 'tables' | 'metadata'>) {
  const tables = { latest: async () => undefined }
  return writeManifest(
    deps.objects,
    'x/',
    await cutTable(
      table,
      { ...deps, tables, metadata: new LocalMetadata(':memory:', systemRandom) },
      { prefix: 'x/', signal: NEVER_ABORTED },
    ),
  )
}

const turn = () => new Promise(resolve => setImmediate(resolve))

test('a snapshot taken amid writes is the table at its time', async t => {
  const plan = fc.record({
    before: fc.array(command, { maxLength: 20 }),
    during: fc.array(command, { minLength: 1, maxLength: 40 }),
  })
  await fc.assert(
    fc.asyncProperty(plan, async ({ before, during }) => {
      const world = await given()
      for (const p of ['a', 'b', 'c', 'd', 'e']) await world.leader.write(put(item(p, 2, { ballast: BALLAST })))
      await write(world, before, turn)
      const objects = new AwkwardStore()
      const writing = write(world, during, turn)
      const { manifest, ref } = await take(world.table, { ...world, objects })
      await writing
      t.deepEqual(await readManifest(objects, ref), manifest)
      const found = rowsOf(await textsAt({ objects, manifest, time: manifest.time }))
      t.deepEqual(sorted(found), sorted(await world.was(time => time <= manifest.time)))
    }),
    { numRuns: 40 },
  )
})

test('changes between two times have their old and new images', async t => {
  const plan = fc.tuple(
    fc.array(command, { maxLength: 15 }),
    fc.array(command, { maxLength: 15 }),
    fc.array(command, { maxLength: 15 }),
    fc.array(command, { maxLength: 15 }),
  )
  await fc.assert(
    fc.asyncProperty(plan, async ([first, second, third, fourth]) => {
      const world = await given()
      const objects = new AwkwardStore()
      await write(world, first, turn)
      const { manifest } = await take(world.table, { ...world, objects })
      await write(world, second, turn)
      const from = world.clock.now()
      await write(world, third, turn)
      const to = world.clock.now()
      await write(world, fourth, turn)
      const log = await wholeLog(world, objects)
      const part = { ...manifest.parts[0]!, end: log.last, log: [log] }
      const moment = { objects, manifest, time: to }
      const changes = await all(changesOfPart(moment, part, PLAIN.key, from))
      const [before, after] = [await world.was(time => time < from), await world.was(time => time < to)]
      const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
        key => before.get(key) !== after.get(key),
      )
      const found = new Map(changes.map(change => [keyOf((change.after ?? change.before)!), change]))
      for (const key of changed) {
        t.is(found.get(key)?.before, before.get(key))
        t.is(found.get(key)?.after, after.get(key))
      }
      // An item that was changed and changed back has been written all the same.
      for (const [key, change] of found) {
        t.true(changed.includes(key) || change.before === change.after)
        t.true(change.time >= from && change.time < to)
      }
    }),
    { numRuns: 40 },
  )
})

test('missing or altered objects are detected', async t => {
  const world = await given()
  for (const p of ['a', 'b', 'c', 'd', 'e']) await world.leader.write(put(item(p, 2, { ballast: BALLAST })))
  const objects = new AwkwardStore()
  const busy = write(
    world,
    Array.from({ length: 30 }, (_, i) => put(item('z', i))),
    turn,
  )
  const { manifest, ref } = await take(world.table, { ...world, objects })
  await busy
  const read = async () => {
    const again = await readManifest(objects, ref)
    return textsAt({ objects, manifest: again, time: again.time })
  }
  const whole = await read()
  for (const { name } of [...(await objectsOf(objects, manifest.parts[0]!)), ref]) {
    const bytes = await getWhole(objects, name)
    const bad = Buffer.from(bytes)
    bad[bad.length >> 1]! ^= 4
    for (const other of [bad, bytes.subarray(1), Buffer.alloc(0)]) {
      await objects.put(name, other)
      await t.throwsAsync(read, { instanceOf: Damaged }, name)
    }
    await objects.delete(name)
    await t.throwsAsync(read, { instanceOf: Damaged }, name)
    await objects.put(name, bytes)
  }
  t.deepEqual(await read(), whole)
})

test('a gap in the log is detected', async t => {
  const world = await given()
  const objects = new AwkwardStore()
  const { manifest } = await take(world.table, { ...world, objects })
  for (let i = 0; i < 6; i++) await world.leader.write(put(item('a', i)))
  const log = await wholeLog(world, objects)
  const cut: Manifest = {
    ...manifest,
    parts: [{ ...manifest.parts[0]!, end: log.last, log: [{ ...log, first: manifest.parts[0]!.start + 2 }] }],
  }
  const read = () => textsAt({ objects, manifest: cut, time: world.clock.now() })
  await t.throwsAsync(read, { instanceOf: Damaged, message: /are missing before/ })
})

test('the last owner of an item decides its value across splits and merges', async t => {
  const objects = new AwkwardStore()
  const world = await given()
  const { manifest } = await take(world.table, { ...world, objects })
  // One half was split again, and a part of it merged with the other half.
  const heirs: Record<string, string[]> = {
    source: ['left', 'right'],
    right: ['near', 'far'],
    left: ['merged'],
    near: ['merged'],
  }
  const logs = new Map<string, Later>()
  for (const [partition, n] of [
    ['near', 1],
    ['merged', 2],
  ] as const) {
    const heir = await given()
    await heir.leader.write(put(item('a', 1, { n: N(n) })))
    const log = await wholeLog(heir, objects, partition)
    logs.set(partition, { segments: [log], last: log.last })
  }
  const later = async (partition: string) => logs.get(partition) ?? { segments: [], last: 0 }
  const moment = { objects, manifest, time: Date.now(), later, heirs: (partition: string) => heirs[partition] ?? [] }
  t.deepEqual(
    (await textsAt(moment)).map(json => JSON.parse(json)),
    [item('a', 1, { n: N(2) })],
  )
})

test('gaps in later successors are ignored', async t => {
  const objects = new AwkwardStore()
  const world = await given()
  const { manifest } = await take(world.table, { ...world, objects })
  for (let i = 0; i < 3; i++) await world.leader.write(put(item('a', i)))
  const log = await wholeLog(world, objects)
  const later = async (partition: string) =>
    partition === 'source' ? { segments: [log], last: log.last } : { segments: [], last: 9 }
  const heirs = (partition: string) => (partition === 'source' ? ['heir'] : [])
  const read = (time: number) => textsAt({ objects, manifest, time, later, heirs })
  t.deepEqual(await read(manifest.time), [])
  await t.throwsAsync(read(world.clock.now()), { instanceOf: Damaged })
})

test('a lost leader does not keep the other logs retained', async t => {
  const gone = () => {
    throw new NotLeading('gone')
  }
  const afterwards = await two()
  const everything = afterwards.second.acknowledged()
  afterwards.first.history.release = gone
  t.is((await afterwards.take()).manifest.parts.length, 2)
  t.is(afterwards.second.acknowledged(), everything)
  const before = await two()
  before.second.history.retain = gone
  await t.throwsAsync(before.take, { instanceOf: NotLeading })
  t.is(before.first.acknowledged(), everything)
})

/** A table of two partitions: their leaders, and how a snapshot of it is taken. */
async function two() {
  const [first, second] = [await given(), await given()]
  const leaders: Leaders = { find: id => (id === 'first' ? first : second).leaders.find(id) }
  const half = 2 ** 31
  const partitions = [
    { id: 'first', from: 0, to: half },
    { id: 'second', from: half, to: 2 * half },
  ]
  const deps = { leaders, clock: first.clock, objects: new AwkwardStore() }
  return { first: first.leader, second: second.leader, take: () => take(tableRecord({ partitions }), deps) }
}

/** All entries after the snapshot's beginning, as one segment. */
async function wholeLog({ log }: Given, objects: AwkwardStore, partition = 'source') {
  const entries = await log.read(0, 1e9)
  const name = `log/${partition}`
  return { ...(await putVerified(objects, name, packEntries(entries))), first: 1, last: entries.length }
}

function sorted(rows: Map<string, string>): [string, string][] {
  return [...rows].sort(([a], [b]) => (a < b ? -1 : 1))
}
