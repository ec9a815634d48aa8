import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { Aborted, abortedWhen } from '../../../server/base/signal.ts'
import type { Items, Tables } from '../../../server/cluster/state/database.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { RestoreJob } from '../../../server/services/backup/restores/restore-job.ts'
import { item, N, put } from '../partition/fixtures.ts'
import { archived, live, realm } from './archived.ts'
import { given as emptyPartition, tableRecord } from './fixtures.ts'

/** Creates a table that awaits a restore from an archive, and the restore job. */
async function given(more = 0) {
  const world = await archived()
  await Promise.all(Array.from({ length: more }, (_, i) => world.leader.write(put(item('more', i)))))
  const { leader: target } = await emptyPartition()
  const result: { table?: TableRecord } = {}
  await world.round()
  const { time } = (await live(world, 3, 1000)).at(-1)!
  const filling = { kind: 'archive' as const, tableId: 'plain', archive: 'archive-1', tableArn: '', time }
  const copy = tableRecord({ id: 'copy', name: 'Copy', status: 'CREATING', filling })
  let written = 0
  const write: Items['write'] = (_, command) => {
    written += 1
    return target.write(command)
  }
  const range: Items['range'] = async (_table, _index, request) => target.range(request)
  const restore = async (latest: typeof copy, stopped: () => boolean) => {
    const change: Tables['change'] = async (_, change) => (result.table = change(latest, 0))
    const tables = { list: () => ['Copy'], find: () => copy, latest: async () => latest, change }
    const deps = {
      ...world,
      tables: tables as Partial<Tables> as Tables,
      items: { write, range } as Items,
      logger: silent,
      random: systemRandom,
      realm,
    }
    for (const task of await new RestoreJob(deps).tasks()) await task.run(abortedWhen(stopped), () => {})
    return written
  }
  return { ...world, copy, restore, target, result }
}

test('a restore that is stopped reads no further', async t => {
  const { copy, objects, restore } = await given()
  let reads = 0
  const { get } = objects
  objects.get = name => {
    reads += 1
    return get.call(objects, name)
  }
  t.is(await restore(copy, () => false), 3)
  const whole = reads
  reads = 0
  await t.throwsAsync(
    restore(copy, () => reads > 2),
    { instanceOf: Aborted },
  )
  t.true(reads < whole)
})

test('a table that another process has filled is not filled again', async t => {
  const { copy, restore } = await given()
  const { filling: _, ...filled } = copy
  t.is(await restore({ ...filled, status: 'ACTIVE' }, () => false), 0)
})

test('a restore reads all its pages back and notices one altered item', async t => {
  const { copy, restore, target, result } = await given(600)
  await restore(copy, () => false)
  t.like(result.table, { filling: undefined, matchedSource: true })
  const write = target.write.bind(target)
  const altered = put(item('more', 599, { n: N(1) }))
  target.write = command => write(command.key.equals(altered.key) ? altered : command)
  await restore(copy, () => false)
  t.like(result.table, { filling: undefined, matchedSource: false })
})
