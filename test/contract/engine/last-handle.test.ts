/** Closing a database whose last flush the binding leaves to another thread. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { openHandle } from '../../../server/engine/store/engines/rocksdb/binding.ts'
import { closeLast, registryOf } from '../../../server/engine/store/engines/rocksdb/last-handle.ts'
import { loadLibrary } from '../../../server/engine/store/engines/rocksdb/library.ts'
import { tempFolder } from '../../helpers/temp.ts'

async function written(t: ExecutionContext) {
  const opening = { binding: loadLibrary(), folder: join(await tempFolder(t), 'rows'), threads: 2 }
  const open = () => openHandle({ ...opening, writeBufferBytes: 1024 * 1024 })
  const database = open()
  database.putSync('key', Buffer.from('value'))
  const hasTable = () => readdirSync(opening.folder).some(name => name.endsWith('.sst'))
  return { opening, open, database, hasTable, registry: () => registryOf(opening.binding) }
}

/** The second handle stands in for a thread that is ending, which holds a database without a handle. */
async function held(t: ExecutionContext) {
  const parts = await written(t)
  const holder = parts.open()
  t.teardown(() => holder.close())
  const entries = () => parts.registry().filter(({ path }) => path === parts.opening.folder)
  return { ...parts, holder, registry: () => entries().map(entry => ({ ...entry, closables: 0 })) }
}

test('closing waits until the thread that holds the database has flushed it', async t => {
  const { database, holder, registry, hasTable } = await held(t)
  let searches = 0
  closeLast(database, [], () => {
    if (++searches === 3) holder.close()
    return registry()
  })
  t.true(hasTable())
})

test('a failure of that flush is thrown', async t => {
  const { database, registry } = await held(t)
  const failed = () => registry().map(entry => ({ ...entry, closeError: 'No space left on device' }))
  t.throws(() => closeLast(database, [], failed), { message: 'No space left on device' })
})

test('closing does not wait for a read-only opening of the same folder', async t => {
  const { opening, database, registry, hasTable } = await written(t)
  const reader = openHandle(opening)
  // Without rows to flush, the write-ahead log stays, and the registry is searched.
  database.flushSync()
  closeLast(database, [], registry)
  t.true(hasTable())
  t.deepEqual(reader.getSync('key'), Buffer.from('value'))
  reader.close()
})
