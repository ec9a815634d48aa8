/** The keyspace and its loader against a map, while commits land, fail and are repeated. */
import test from 'ava'
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { RESIDENT, type Row, type Span } from '../../../server/engine/store/engines/engine.ts'
import { damageError, isStalled } from '../../../server/engine/store/failure.ts'
import { Keyspace } from '../../../server/engine/store/keyspace/keyspace.ts'
import { Loader } from '../../../server/engine/store/keyspace/loader.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { watch } from '../replica/fakes.ts'

const EVERYTHING = { from: RESIDENT.from, to: '\xff' }
const VALUE = Buffer.from('value')
const nothing = () => {}

function given() {
  const database = new HeldDatabase()
  const keyspace = new Keyspace(database, [])
  const loader = new Loader('path', keyspace)
  const clock = new ManualClock()
  loader.access = { clock, refusal: message => new Error(message) }
  return { database, keyspace, loader, clock }
}

function textsOf(rows: Iterable<Row>): string[] {
  return Array.from(rows, ([key, value]) => `${key}=${value}`)
}

function expectedIn(model: Map<string, string>, { from, to, reverse }: Span): string[] {
  const keys = [...model.keys()].filter(key => key >= from && key < to).sort()
  return (reverse ? keys.reverse() : keys).map(key => `${key}=${model.get(key)}`)
}

function anyKey(random: Random, prefix = random.pick([RESIDENT.from, 'k', 'k'])): string {
  return prefix + random.some(0, 2, () => random.pick(['\0', 'a', '\xff'])).join('')
}

function anySpan(random: Random): Span {
  const prefix = random.pick([RESIDENT.from, 'k', 'k'])
  const [from, to] = [anyKey(random, prefix), anyKey(random, prefix)].sort() as [string, string]
  return { from, to, reverse: random.chance(0.5) }
}

/** The calls to the database that wait until the test lets them succeed or fail. */
class HeldCalls {
  readonly #calls: PromiseWithResolvers<void>[] = []

  readonly hold = (): Promise<void> => this.#calls[this.#calls.push(Promise.withResolvers()) - 1]!.promise

  endOne(random: Random, failures: number): void {
    const [call] = this.#calls.splice(random.below(this.#calls.length), 1)
    if (random.chance(failures)) call?.reject(new Error('the disk has failed'))
    else call?.resolve()
  }

  get isEmpty(): boolean {
    return this.#calls.length === 0
  }
}

test('every read shows all changes, and the database always holds the state of one moment', async t => {
  const totals = { loads: 0, commits: 0, failures: 0 }
  for (let seed = 0; seed < 40; seed++) {
    const random = randomOf(seed, 1)
    const { database, keyspace, loader } = given()
    const held = new HeldCalls()
    database.beforeWrite = database.afterWrite = database.afterRead = held.hold
    let model = new Map<string, string>()
    /** Each change writes a new value, so no state of the model comes back. */
    const history = ['']
    const committedState = () => history.lastIndexOf(textsOf(database.range(EVERYTHING)).join())
    const running: unknown[] = []
    const check = (found: unknown, expected: unknown) => t.deepEqual(found, expected, `seed ${seed}`)

    const change = () => {
      const changed = new Map(model)
      const isUndone = random.chance(0.2)
      const work = () => {
        for (const key of random.some(1, 4, () => anyKey(random))) {
          const value = random.chance(0.6) ? String(history.length) : null
          keyspace.set(key, value === null ? null : Buffer.from(value))
          if (value === null) changed.delete(key)
          else changed.set(key, value)
        }
        if (isUndone) throw new Error('undone')
      }
      if (isUndone) return t.throws(() => keyspace.atomically(work), { message: 'undone' })
      keyspace.atomically(work)
      model = changed
      return history.push(expectedIn(model, EVERYTHING).join())
    }
    const commit = () => {
      const wanted = history.length - 1
      const isCommitted = () => {
        totals.commits += 1
        t.true(committedState() >= wanted, `seed ${seed}`)
      }
      running.push(keyspace.commit(nothing).then(isCommitted, () => (totals.failures += 1)))
    }
    const checkKeys = (keys: string[]) => {
      for (const key of keys) check(keyspace.get(key)?.toString(), model.get(key))
    }
    const fetch = () => {
      const keys = random.some(1, 4, () => anyKey(random))
      running.push(loader.with(keys, () => checkKeys(keys), 'requests'))
    }
    /** The loaded rows are used again after all later changes. */
    const loaded: (() => void)[] = []
    const readAhead = () => {
      const span = anySpan(random)
      const loading = loader.span({ ...span, rows: random.between(1, 6), bytes: 1e9 }, 'background', rows => {
        loaded.push(() => check(textsOf(rows()), expectedIn(model, span)))
        loaded.at(-1)!()
      })
      if (loading instanceof Promise) totals.loads += 1
      running.push(loading)
    }
    const read = () => {
      const span = anySpan(random)
      check(textsOf(keyspace.range(span)), expectedIn(model, span))
      checkKeys([anyKey(random)])
    }
    const endCall = () => held.endOne(random, 0.15)

    for (let step = 0; step < 300; step++) {
      random.pick([change, change, commit, fetch, readAhead, read, endCall, endCall, endCall, endCall])()
      await new Promise(setImmediate)
      t.true(committedState() >= 0, `seed ${seed}`)
    }
    while (!held.isEmpty || keyspace.hasChanges) {
      if (held.isEmpty) commit()
      held.endOne(random, 0)
      await new Promise(setImmediate)
    }
    await Promise.all(running)
    for (const use of loaded) use()
    check(textsOf(database.range(EVERYTHING)), expectedIn(model, EVERYTHING))
    t.is(keyspace.failure, undefined)
  }
  t.true(Math.min(...Object.values(totals)) > 100, JSON.stringify(totals))
})

test('a failed commit is repeated with the same changes, and later ones follow in a commit of their own', async t => {
  const { database, keyspace } = given()
  const written: string[][] = []
  database.write = async changes => {
    if (written.push(changes.map(([key]) => key)) === 1) throw new Error('no room')
  }
  keyspace.set('a', VALUE)
  await t.throwsAsync(
    keyspace.commit(() => keyspace.set('b', VALUE)),
    { message: 'no room' },
  )
  t.like(keyspace, { failure: { message: 'no room' }, hasChanges: true, committedBytes: 0 })
  keyspace.set('c', VALUE)
  await keyspace.commit(() => keyspace.set('d', VALUE))
  t.deepEqual(written.map(String), ['a,b', 'a,b', 'c,d'])
  t.like(keyspace, { failure: undefined, hasChanges: false, committedBytes: 24 })
})

test('a commit is due at 256 rows or 1 MiB, and changes must wait at 8,192 rows or 8 MiB', t => {
  const levelOf = (rows: number, bytes: number) => {
    const { keyspace } = given()
    for (let n = 0; n < rows; n++) keyspace.set(`k${n}`, Buffer.alloc(bytes))
    return keyspace.isOverfull ? 'overfull' : keyspace.isFull ? 'full' : 'open'
  }
  const levels = ['open', 'full', 'full', 'overfull']
  t.deepEqual([levelOf(255, 1), levelOf(256, 1), levelOf(8191, 1), levelOf(8192, 1)], levels)
  t.deepEqual([levelOf(1, 1e6), levelOf(1, 2 ** 20), levelOf(7, 2 ** 20), levelOf(8, 2 ** 20)], levels)
})

test('loaded keys and rows are not read again on the calling thread', async t => {
  const { database, keyspace, loader } = given()
  keyspace.set('a', Buffer.from('b'))
  keyspace.set('b', VALUE)
  await keyspace.commit(nothing)
  database.afterRead = nothing
  database.get = database.range = () => {
    throw new Error('the thread waits for the disk')
  }
  const read = () => ['b', 'none'].map(key => keyspace.get(key))
  t.deepEqual(await loader.with(['b', 'none'], read, 'requests'), [VALUE, undefined])
  t.throws(read, { message: /waits for the disk/ })
  const extent = { from: 'a', to: 'z', rows: 1, bytes: 1e9 }
  const [first] = await loader.span(extent, 'requests', rows => rows())
  t.deepEqual(first, ['a', Buffer.from('b')])
})

test('damage is reported once, and then nothing is read, changed or committed', async t => {
  const { database, keyspace, loader } = given()
  const reported: Error[] = []
  keyspace.onDamage = error => new Error(`stopped after ${reported.push(error)}`)
  keyspace.set('changed', VALUE)
  database.get = () => {
    throw new Error('a passing failure')
  }
  t.throws(() => keyspace.get('a'), { message: 'a passing failure' })
  t.false(keyspace.isDamaged)
  database.get = () => {
    throw damageError('a wrong checksum')
  }
  for (const use of [
    () => keyspace.get('a'),
    () => keyspace.get('changed'),
    () => keyspace.range({ from: 'a', to: 'z' }),
    () => keyspace.atomically(nothing),
    () => keyspace.commit(nothing),
    () => loader.with(['a'], nothing, 'requests'),
  ])
    await t.throwsAsync(async () => use(), { message: 'stopped after 1' })
})

test('only requests give up on a slow disk, and two timeouts in a row report a stall', async t => {
  const { database, loader, clock } = given()
  const answer = Promise.withResolvers<void>()
  const stalls: Error[] = []
  database.afterRead = () => answer.promise
  loader.onStall = error => stalls.push(error)
  const patient = watch(loader.with(['a'], nothing, 'background') as Promise<void>)
  for (const expected of [[], [true]]) {
    const request = async () => loader.with(['a'], () => t.fail(), 'requests')
    await Promise.all([t.throwsAsync(request, { message: /too slow/ }), clock.advance(4000)])
    t.deepEqual(stalls.map(isStalled), expected)
  }
  t.is(patient.outcome, 'pending')
  answer.resolve()
  await flushTasks()
  t.is(patient.outcome, 'done')
})

test('a request that waits behind the openings of other databases does not blame the disk', async t => {
  const { database, loader, clock } = given()
  Object.assign(database, { holdup: 'queue', afterRead: () => new Promise(nothing) })
  loader.onStall = error => t.fail(error.message)
  const request = async () => loader.with(['a'], () => t.fail(), 'requests')
  for (let i = 0; i < 3; i++)
    await Promise.all([t.throwsAsync(request, { message: /other partitions are being opened/ }), clock.advance(4000)])
})

test('reads are refused while too many are waiting, unless they need no disk', t => {
  const { database, keyspace, loader } = given()
  database.isOverloaded = () => true
  keyspace.set('changed', VALUE)
  const refusal = { message: /too many reads are waiting/ }
  t.throws(() => loader.with(['a'], nothing, 'requests'), refusal)
  t.throws(() => loader.span({ from: 'a', to: 'b', rows: 1, bytes: 1 }, 'scans', nothing), refusal)
  t.notThrows(() => loader.with(['changed', RESIDENT.from], nothing, 'requests'))
})
