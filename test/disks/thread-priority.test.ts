/** Linux keeps a priority for each thread, which new threads inherit. */
import { readdirSync, readFileSync } from 'node:fs'
import { getPriority } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { ModuleThread } from '../../server/base/module-thread.ts'
import type { StoreMethods } from '../../server/engine/detached/open-stores.ts'
import { preferRequestThread } from '../../server/main/cli/collector.ts'
import { tempFolder } from '../helpers/temp.ts'

test('flushes and compactions keep their priority when a job is the first to write', async t => {
  const thread = new ModuleThread<StoreMethods>(
    new URL('../../server/main/storage/detached-thread.ts', import.meta.url),
  )
  const store = { path: join(await tempFolder(t), 'store'), partition: 'p' }
  await thread.call('begin', store)
  await thread.call('sync', store)
  const shared = readdirSync('/proc/self/task').filter(id =>
    readFileSync(`/proc/self/task/${id}/comm`, 'utf8').startsWith('rocksdb:'),
  )
  const priorities = new Set(shared.map(id => getPriority(Number(id))))
  await thread.call('close', store.path, false)
  await thread.close()
  t.deepEqual(priorities, new Set([getPriority()]))
})

test.serial("V8's helper threads yield to the request thread", t => {
  const before = getPriority()
  preferRequestThread()
  const helpers = readdirSync('/proc/self/task').filter(id =>
    readFileSync(`/proc/self/task/${id}/comm`, 'utf8').includes('V8Worker'),
  )
  t.deepEqual(new Set(helpers.map(id => getPriority(Number(id)))), new Set([Math.min(19, before + 12)]))
  t.is(getPriority(), before)
})
