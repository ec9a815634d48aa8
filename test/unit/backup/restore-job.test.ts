import test from 'ava'
import { Aborted, abortedWhen, NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { systemRandom } from '../../../server/base/random.ts'
import type { Items, Tables } from '../../../server/cluster/state/database.ts'
import { readServiceProblems } from '../../../server/cluster/state/health/service-problems.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { momentOfArchive } from '../../../server/services/backup/archives/archives.ts'
import { RestoreJob } from '../../../server/services/backup/restores/restore-job.ts'
import { sendRestoredRows } from '../../../server/services/backup/restores/restore-source.ts'
import { pagesOfPart } from '../../../server/services/backup/snapshots/state.ts'
import { Damaged, putJson } from '../../../server/services/backup/snapshots/verified-objects.ts'
import { item, N, put } from '../partition/fixtures.ts'
import { archived, live } from './archived.ts'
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
    const tables = {
      list: () => ['Copy'],
      find: () => copy,
      latest: async () => latest,
      change,
      delete: async () => copy,
    }
    const deps = {
      ...world.deps,
      tables: tables as Partial<Tables> as Tables,
      items: { write, range } as Items,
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
  const { copy, restore, target, result, metadata } = await given(600)
  await restore(copy, () => false)
  t.like(result.table, { filling: undefined, matchedSource: true })
  const write = target.write.bind(target)
  const altered = put(item('more', 599, { n: N(1) }))
  target.write = command => write(command.key.equals(altered.key) ? altered : command)
  await restore(copy, () => false)
  t.like(result.table, { filling: undefined, matchedSource: false })
  t.like(await readServiceProblems(metadata, 0), [{ what: 'the restored table Copy differs from its source' }])
})

test('the status says why a restored table has disappeared', async t => {
  const { copy, restore, objects, names, metadata } = await given()
  for (const name of await names()) await objects.delete(name)
  await restore(copy, () => false)
  t.regex((await readServiceProblems(metadata, 0))[0]!.what, /Copy was deleted, because .* is missing/)
})

test('an archive of many segments is restored, in whichever order they are listed', async t => {
  const { leader, round, record, at } = await archived()
  // The base stays larger than the entries, so that no other one is taken.
  await Promise.all(Array.from({ length: 200 }, () => leader.write(put(item(systemRandom.uuid(), 0)))))
  for (let s = 0; s < 8; s++) await leader.write(put(item('a', s))).then(() => round())
  const { bases, latest } = await record()
  t.is(bases.length, 1)
  t.is((await at(latest)).length, 208)
})

test('a snapshot that is not the planned one, or has fewer objects, counts as damaged', async t => {
  const world = await given(1)
  const damaged = { instanceOf: Damaged }
  const moment = await momentOfArchive(world, { tableId: 'plain', archive: 'archive-1' }, (await world.record()).latest)
  const part = moment.manifest.parts[0]!
  await t.throwsAsync(pagesOfPart(moment, part, { to: 2 }).next(), damaged)
  const rows = { ...(await putJson(world.objects, 'index', [])), objects: 1, bytes: 1 }
  await t.throwsAsync(pagesOfPart(moment, { ...part, rows }).next(), damaged)
  const plan = { table: world.copy, input: { base: moment.manifest.time + 1, pieces: [{ part: 0, from: 0, to: 1 }] } }
  await t.throwsAsync(sendRestoredRows({ plan, number: 0, signal: NEVER_ABORTED } as never, world as never), damaged)
})
