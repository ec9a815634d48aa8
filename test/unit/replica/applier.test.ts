import test from 'ava'
import { InvariantViolation } from '../../../server/base/invariant.ts'
import { SCHEMA } from '../../../server/engine/partition/apply.ts'
import { type EntryBody, encodeEntry } from '../../../server/engine/partition/entry.ts'
import { Applier } from '../../../server/engine/replica/log/applier.ts'
import type { Holdup } from '../../../server/engine/store/engines/engine.ts'
import { MemoryDatabase } from '../../../server/engine/store/engines/memory.ts'
import type { Store } from '../../../server/engine/store/store.ts'
import { chainHash } from '../../../server/ports/log/chain.ts'
import type { LoggedEntry } from '../../../server/ports/log/log.ts'
import fc from '../../helpers/fast-check.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { memoryStore, replay, storeOn } from '../../helpers/stores.ts'
import { command } from '../partition/arbitraries.ts'
import { BY_OWNER, INDEXED, partitionSchema } from '../partition/fixtures.ts'
import { epoch, lead } from './fakes.ts'

/** Returns a chain of entries that starts at position 1. */
function chain(...bodies: EntryBody[]): LoggedEntry[] {
  let previous = ''
  return bodies.map((body, index) => {
    const bytes = encodeEntry({ ...body, epoch: 1, previous })
    previous = chainHash(bytes)
    return { position: index + 1, bytes }
  })
}

const memoryApplier = () => new Applier(memoryStore())

test('the time for which the process did not run is not blamed on the disk', async t => {
  const time = new ManualClock()
  let suspendedMs = 0
  const database = new MemoryDatabase()
  const applier = new Applier(storeOn(database), {
    ...time,
    monotonic: () => time.monotonic() + suspendedMs,
  })
  const errors: Error[] = []
  database.isBusy = true
  void applier.replayNext(chain(epoch), { onError: error => errors.push(error) })
  suspendedMs = 30_000
  await time.advance(1000)
  t.deepEqual(errors, [])
  await time.advance(5000)
  t.regex(errors[0]!.message, /its disk is stalled/)
})

test('a wait for other databases is not blamed on the disk, and a write stall is named', async t => {
  const clock = new ManualClock()
  const database = Object.assign(new MemoryDatabase(), { isBusy: true, holdup: 'queue' as Holdup })
  const errors: Error[] = []
  void new Applier(storeOn(database), clock).replayNext(chain(epoch), { onError: error => errors.push(error) })
  await clock.advance(8000)
  database.holdup = 'compaction'
  await clock.advance(4000)
  t.deepEqual(errors, [])
  await clock.advance(1100)
  t.regex(errors[0]!.message, /cannot be written: RocksDB holds back writes/)
})

test('entries advance the state in order', t => {
  const applier = memoryApplier()
  t.is(applier.schema, undefined)
  const schema = partitionSchema(INDEXED)
  const entries = chain(epoch, { kind: 'schema', schema }, epoch)
  replay(applier, entries.slice(0, 2))
  t.deepEqual([applier.state.position, applier.schema], [2, schema])
  replay(applier, entries.slice(2))
  t.is(applier.state.chain, chainHash(entries[2]!.bytes))
})

test('a gap, a repetition, or an entry of another history is never applied (INV-R1)', t => {
  const entries = chain(epoch, epoch, epoch)
  const [first, second, third] = entries as [LoggedEntry, LoggedEntry, LoggedEntry]
  const foreign = chain({ kind: 'epoch', node: 'other' }, epoch)[1]!
  const applier = memoryApplier()
  replay(applier, [first])
  const before = applier.state
  for (const wrong of [[third], [first], [foreign], [second, second], [second, { ...foreign, position: 3 }]]) {
    t.throws(() => replay(applier, wrong), { instanceOf: InvariantViolation, message: /came after|does not continue/ })
    t.is(applier.state, before, 'all of them or none')
  }
  replay(applier, [second, third])
  t.is(applier.state.position, 3)
})

test('entries that fail while they are applied change nothing, and the earlier ones stay', t => {
  const store = memoryStore()
  const applier = new Applier(store)
  const schema = partitionSchema(INDEXED)
  const step = { kind: 'prepare' as const, transaction: 't', ticket: '1', home: 'h', locks: [] }
  const entries = chain(epoch, { kind: 'schema', schema }, epoch, {
    kind: 'write',
    time: 0,
    effects: [],
    steps: [step, step],
  })
  replay(applier, entries.slice(0, 1))
  t.throws(() => replay(applier, entries.slice(1)), { message: /prepared twice/ })
  t.deepEqual([applier.state.position, applier.schema], [1, undefined])
  t.deepEqual([store.reader.state().position, store.reader.document(SCHEMA)], [1, undefined])
  replay(applier, entries.slice(1, 3))
  t.deepEqual([applier.state.position, applier.schema], [3, schema])
})

/** Returns every committed row. */
async function dump(store: Store): Promise<string[]> {
  await store.commit()
  const rows = [...store.keyspace.database.range({ from: '\x01', to: '\xff' })]
  return rows.map(([key, value]) => `${key} ${value.toString('hex')}`)
}

test('one log gives one state, byte for byte, whatever steps it is applied in (INV-P2)', async t => {
  const property = fc.asyncProperty(
    fc.array(fc.array(command, { maxLength: 10 }), { maxLength: 10 }),
    fc.integer({ min: 1, max: 5 }),
    async (turns, step) => {
      const store = memoryStore()
      const schema = partitionSchema(INDEXED, { [BY_OWNER.id]: [] })
      const { leader, log } = await lead({ store, schema })
      for (const commands of turns) await Promise.allSettled(commands.map(command => leader.write(command)))
      leader.stop('done')
      const entries = await log.read(0, 1e9)
      for (const size of [step, entries.length]) {
        const replayed = memoryStore()
        const applier = new Applier(replayed)
        for (let at = 0; at < entries.length; at += size) {
          replay(applier, entries.slice(at, at + size))
          await replayed.commit()
        }
        t.deepEqual(await dump(replayed), await dump(store))
      }
    },
  )
  await fc.assert(property, { numRuns: 15, seed: 1 })
})
