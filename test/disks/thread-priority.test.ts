/** Linux keeps a priority for each thread, which new threads inherit. */
import { readdirSync, readFileSync } from 'node:fs'
import { getPriority } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { ModuleThread } from '../../server/base/threads/module-thread.ts'
import type { StoreMethods } from '../../server/engine/detached/open-stores.ts'
import { preferRequestThread } from '../../server/main/cli/collector.ts'
import { TidyEngine } from '../helpers/stores.ts'
import { tempFolder } from '../helpers/temp.ts'

function prioritiesOf(name: string) {
  const ids = readdirSync('/proc/self/task')
  const named = ids.filter(id => readFileSync(`/proc/self/task/${id}/comm`, 'utf8').includes(name))
  return new Set(named.map(id => getPriority(Number(id))))
}

test.serial('flushes and compactions keep their priority when a job is the first to write', async t => {
  const thread = new ModuleThread<StoreMethods>(new URL('../../server/main/storage/detached-main.ts', import.meta.url))
  const store = { path: join(await tempFolder(t), 'store'), partition: 'p' }
  await thread.call('begin', store)
  await thread.call('sync', store)
  const priorities = prioritiesOf('rocksdb:')
  await thread.call('close', store.path, false)
  await thread.close()
  t.deepEqual(priorities, new Set([getPriority()]))
})

test.serial("V8's helper threads yield to the request thread", t => {
  const before = getPriority()
  preferRequestThread()
  t.deepEqual(prioritiesOf('V8Worker'), new Set([Math.min(19, before + 12)]))
  t.is(getPriority(), before)
})

test.serial('on a storage node, compactions yield to requests, and flushes do not', async t => {
  const path = join(await tempFolder(t), 'p')
  const engine = new TidyEngine()
  t.teardown(() => engine.close())
  engine.preferRequests()
  const { database } = await engine.open(path, 'p')
  await database.write([['key', Buffer.from('value')]])
  t.deepEqual(prioritiesOf('rocksdb:low'), new Set([Math.min(19, getPriority() + 10)]))
  t.deepEqual(prioritiesOf('rocksdb:high'), new Set([getPriority()]))
})
