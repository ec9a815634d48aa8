/** The migration that joins the pieces of items while a store opens. */
import { join } from 'node:path'
import test from 'ava'
import { FatalError } from '../../../server/base/fatal-error.ts'
import { silent } from '../../../server/base/logger.ts'
import { ModuleThread } from '../../../server/base/threads/module-thread.ts'
import { NoRoom } from '../../../server/cluster/storage-node/stores/partition-stores.ts'
import { readObject } from '../../../server/engine/detached/frozen.ts'
import type { StoreMethods } from '../../../server/engine/detached/open-stores.ts'
import { type Engine, RESIDENT, type Row } from '../../../server/engine/store/engines/engine.ts'
import { isDamage, isDiskFailure } from '../../../server/engine/store/failure.ts'
import { Store } from '../../../server/engine/store/store.ts'
import { migrateStore, type StoreDeps } from '../../../server/migrations/list.ts'
import { DENSITY, hasPieces } from '../../../server/migrations/pieces.ts'
import { HeldDatabase } from '../../helpers/held-database.ts'
import { cutIntoPieces, PIECE } from '../../helpers/pieces.ts'
import { memoryStore, readPage, rocksEngine, storeOn } from '../../helpers/stores.ts'
import { tempFolder } from '../../helpers/temp.ts'

const GIB = 1024 ** 3
const LENGTHS = [1, PIECE, PIECE + 1, 2 * PIECE, 9000, 16 * PIECE, 16 * PIECE + 1]
const ITEMS = 140
/** No statistics list the local indexes, as in a store that is being built. */
const TABLES = [undefined, 0, 4]
const ROOMY = { space: async () => ({ size: 100 * GIB, free: 50 * GIB }) }

/** Some keys look like those of the pieces of other items. */
function keyOf(n: number): Buffer {
  return Buffer.of(n >> 1, 0, 0, 0, ...(n % 2 ? [0, 0, 1] : []))
}

function fill(store: Store, isCut: boolean): Store {
  store.writer.saveState({ ...store.reader.state(), chain: 'chain' })
  for (const table of TABLES)
    for (let n = 0; n < ITEMS; n++) {
      const size = LENGTHS[n % LENGTHS.length]!
      const image = { json: ''.padEnd(size, `${n} ${table} `), size }
      if (table === undefined) store.writer.put(keyOf(n), image, undefined)
      else store.writer.putLocal(table, keyOf(n), image, undefined)
      if (isCut) cutIntoPieces(store, keyOf(n), table)
    }
  return store
}

function rowsOf({ keyspace, tables }: Store): Row[] {
  return TABLES.flatMap(table => [...keyspace.range(tables.items(table).spanOf({}))])
}

/** AVA compares long buffers slowly. */
function textOf(store: Store): string {
  return rowsOf(store)
    .map(([key, value]) => `${key} ${value.toString('latin1')}`)
    .join('\n')
}

const WHOLE = textOf(fill(memoryStore(), false))

async function storeInPieces(change: (store: Store) => void = () => {}) {
  const database = new HeldDatabase()
  const old = fill(storeOn(database), true)
  change(old)
  await old.commit()
  const engine: Engine = {
    open: async () => ({ database, resident: [...database.range(RESIDENT)] }),
    close: async () => {},
  }
  const open = (deps: Partial<StoreDeps> = {}) =>
    Store.open(engine, 'p', 'p', {
      migrate: store => migrateStore(store, { fileSystem: ROOMY, logger: silent, ...deps }),
    })
  return { database, open }
}

test('a store opens with the rows of one that never had pieces, in small commits, and only once', async t => {
  const { database, open } = await storeInPieces()
  t.true(rowsOf(storeOn(database)).length > 3 * TABLES.length * ITEMS)
  const write = database.write.bind(database)
  const commits: number[] = []
  database.write = changes => {
    commits.push(changes.reduce((sum, [, value]) => sum + (value?.length ?? 0), 0))
    return write(changes)
  }
  database.afterRead = () => {}
  await open()
  t.true(textOf(storeOn(database)) === WHOLE)
  t.true(commits.length > 6 && Math.max(...commits) < 600_000, commits.join())
  t.deepEqual([...database.loads], ['background'])
  database.loads.clear()
  await open()
  t.is(database.loads.size, 0)
})

for (const moment of ['beforeWrite', 'afterWrite'] as const)
  test(`a disk that fails ${moment === 'beforeWrite' ? 'before' : 'after'} any commit loses nothing`, async t => {
    for (let failing = 1; ; failing++) {
      const { database, open } = await storeInPieces()
      let commits = 0
      database[moment] = () => {
        if (++commits === failing) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' })
      }
      const error = await open().then(
        () => undefined,
        (error: Error) => error,
      )
      if (!error) return void t.true(failing > 6, `${failing} commits`)
      t.true(isDiskFailure(error))
      t.regex(error.message, /store p must be rewritten .* \(no space left\)\. No data is lost\. Free space/)
      t.true(textOf(await open()) === WHOLE, `commit ${failing}`)
    }
  })

test('the joining stops before it uses up the reserve of the disk, and continues when there is room', async t => {
  const { database, open } = await storeInPieces()
  let free = GIB
  database.afterWrite = () => (free -= GIB / 3)
  const fileSystem = { space: async () => ({ size: 100 * GIB, free }) }
  await t.throwsAsync(open({ fileSystem }), { instanceOf: NoRoom, message: /the disk is almost full/ })
  t.true(free > 0 && hasPieces(storeOn(database)))
  t.true(textOf(await open()) === WHOLE)
})

test('a node that stops does not wait for the joining, and later finds the pieces that were written meanwhile', async t => {
  const { database, open } = await storeInPieces()
  const [stopping, reason] = [new AbortController(), new Error('the node stops')]
  database.afterWrite = () => stopping.abort(reason)
  await t.throwsAsync(open({ signal: stopping.signal }), { is: reason })
  const old = storeOn(database)
  t.is(old.reader.get(keyOf(4))?.json.length, 9000)
  cutIntoPieces(old, keyOf(4))
  await old.commit()
  t.true(textOf(await open()) === WHOLE)
})

test('an item that lacks a piece is damage', async t => {
  for (const [n, piece] of [
    [4, 1],
    [4, 4],
    [ITEMS - 2, 15],
  ] as const) {
    const { open } = await storeInPieces(({ keyspace, tables, writer }) => {
      writer.delete(keyOf(ITEMS - 1), undefined)
      keyspace.set(`${tables.items().keyOf(keyOf(n))}\0\0${String.fromCharCode(piece)}`, null)
    })
    const error = await t.throwsAsync(open(), { instanceOf: FatalError, message: /a piece of an item is missing/ })
    t.true(isDamage(error))
  }
})

test('a piece without an item is deleted, and is skipped in a store that 0.8 has joined', async t => {
  const stray = ({ keyspace, tables }: Store) =>
    keyspace.set(`${tables.items().keyOf(keyOf(0))}\0\0\x01`, Buffer.of(0, 1))
  t.true(textOf(await (await storeInPieces(stray)).open()) === WHOLE)
  const joined = fill(memoryStore(), false)
  stray(joined)
  for (const reverse of [false, true]) t.is(readPage(joined, { reverse }).rows.length, ITEMS)
})

test('the first piece of an item is never served as the item', async t => {
  const { open } = await storeInPieces(({ tables }) => tables.settings.set(DENSITY, 0))
  for (const read of [(store: Store) => store.reader.get(keyOf(4)), readPage]) {
    const store = await open()
    t.true(isDamage(t.throws(() => read(store))))
  }
})

test('the child of a split joins its own items, and can still count the half-deleted foreign ones', async t => {
  const own = { from: 0, to: (ITEMS / 4) * 2 ** 24 }
  const { database, open } = await storeInPieces(({ foreign, tables }) => {
    foreign.narrow(own)
    tables.items().delete(keyOf(ITEMS - 2))
  })
  const store = await open()
  const whole = fill(memoryStore(), false)
  whole.foreign.narrow(own)
  t.true(textOf(store) === textOf(whole))
  const [foreign] = store.foreign.itemSpans({ from: own.to, to: 2 ** 32 })
  t.like(await database.count(foreign!, ITEMS), { items: ITEMS / 2 - 1 })
})

test('the thread of detached stores joins a frozen copy before it reads it', async t => {
  const path = join(await tempFolder(t), 'p.a.frozen')
  await fill(await Store.open(rocksEngine(t), path, 'p'), true).close()
  const program = new URL('../../../server/main/storage/detached-main.ts', import.meta.url)
  const thread = new ModuleThread<StoreMethods>(program, { isInUse: () => true })
  t.teardown(() => thread.close())
  const request = { start: 0, scanned: 0 }
  const { sha256, items } = await thread.call('readObject', { path, partition: 'p' }, request)
  await thread.call('close', path, false)
  t.is(items, ITEMS)
  t.is(sha256, (await readObject(fill(memoryStore(), false), request)).sha256)
})
