import test from 'ava'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { ARCHIVE, ARCHIVE_PATIENCE_MS, HOLD_MS } from '../../../server/engine/replica/reads/history.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'
import { item, PLAIN, partitionSchema, put } from '../partition/fixtures.ts'
import { clock, lead, neverOverdue } from './fakes.ts'

test('entries are kept for every holder', async t => {
  const { leader, applier } = await lead()
  const everything = Number.MAX_SAFE_INTEGER
  t.is(leader.acknowledged(), everything)
  const start = leader.history.retain('one')
  t.is(start, applier.state.position)
  await leader.write(put(item('a', 1)))
  t.is(leader.history.retain('two'), start + 1)
  t.is(leader.acknowledged(), start)
  leader.history.release('one')
  t.is(leader.acknowledged(), start + 1)
  leader.history.release('two')
  t.is(leader.acknowledged(), everything)
})

test('holds expire unless renewed, except for the archive', async t => {
  let elapsed = 0
  const schema = partitionSchema(PLAIN, {}, { archived: true })
  const { leader } = await lead({ schema, clock: { ...clock, monotonic: () => elapsed } })
  leader.history.retain(ARCHIVE, 9)
  leader.history.retain('dead', 1)
  leader.history.retain('alive', 2)
  elapsed += HOLD_MS - 1
  t.is(leader.acknowledged(), 1)
  leader.history.retain('alive', 2)
  elapsed += 1
  t.is(leader.acknowledged(), 2)
  elapsed += HOLD_MS
  t.is(leader.acknowledged(), 9)
})

test('an archive without progress for hours releases the log until it progresses', async t => {
  let elapsed = 0
  const schema = partitionSchema(PLAIN, {}, { archived: true })
  const { leader, applier } = await lead({ schema, clock: { ...clock, monotonic: () => elapsed } })
  const { history } = leader
  const start = history.retain(ARCHIVE)
  await leader.write(put(item('a', 1)))
  elapsed += 2 * ARCHIVE_PATIENCE_MS
  t.is(leader.acknowledged(), start)
  for (const rest of [ARCHIVE_PATIENCE_MS - 1, 1]) {
    history.retain(ARCHIVE, start)
    t.is(leader.acknowledged(), start)
    elapsed += rest
  }
  history.retain(ARCHIVE, start)
  t.true(leader.acknowledged() > applier.state.position)
  const later = history.retain(ARCHIVE)
  elapsed += ARCHIVE_PATIENCE_MS
  t.is(leader.acknowledged(), later)
})

test('the log of an archived table is not released before the archive has called', async t => {
  const { leader, applier } = await lead({ schema: partitionSchema(PLAIN, {}, { archived: true }) })
  t.is(leader.acknowledged(), 0)
  await leader.write(put(item('a', 1)))
  t.is(leader.acknowledged(), 0)
  leader.history.retain('archive', 2)
  t.is(leader.acknowledged(), 2)
  await leader.adopt(partitionSchema(PLAIN, {}, { version: 2 }))
  leader.history.release('archive')
  t.true(leader.acknowledged() > applier.state.position)
})

test('pages of rows follow one another, whatever is written in between', async t => {
  const { leader } = await lead()
  const pad = { S: 'x'.repeat(100_000) }
  for (let i = 0; i < 12; i++) await leader.write(put(item('a', i, { pad })))
  const seen: string[] = []
  let after: Buffer | undefined
  let pages = 0
  do {
    const page = await leader.history.rows(after)
    seen.push(...page.rows.map(({ json }) => JSON.parse(json).s.N))
    after = page.next
    pages += 1
    await leader.write(put(item('a', 5)))
  } while (after)
  t.true(pages > 3)
  t.deepEqual(
    seen,
    Array.from({ length: 12 }, (_, i) => String(i)),
  )
})

test('while requests arrive, pages wait for their turn, unless the backup is urgent', async t => {
  const manual = new ManualClock()
  const { leader } = await lead({ clock: { ...manual, busyMs: manual.monotonic } })
  const { history } = leader
  const pad = { S: 'x'.repeat(10_000) }
  for (let i = 0; i < 80; i++) await leader.write(put(item('a', i, { pad })))
  const first = await history.rows(undefined)
  t.true(first.rows.length <= 14, `${first.rows.length} rows`)

  await manual.advance(10)
  let isRead = false
  const second = history.rows(first.next).finally(() => (isRead = true))
  await manual.advance(10)
  await flushTasks()
  t.false(isRead)
  await manual.advance(20)
  const { next } = await second

  await manual.advance(5)
  history.isUrgent = true
  t.true((await history.rows(next)).rows.length > 20)
})

test('a time is settled when its writes are applied', async t => {
  const { leader, applier, log } = await lead()
  log.close()
  const write = leader.write(put(item('a', 1)))
  const settled = leader.history.settled(Date.now())
  await flushTasks()
  const before = applier.state.position
  await log.pass()
  await write
  t.is((await settled).position, before + 1)
})

test('a time is settled when the transactions prepared by then are resolved', async t => {
  const { leader, applier } = await lead({ clock: neverOverdue })
  const { transactions, history } = leader
  const request = { transaction: 't', home: 'home', actions: [put(item('a', 1))] }
  const { ticket } = await transactions.prepare(request)
  let isSettled = false
  const settled = history.settled(Date.now()).finally(() => (isSettled = true))
  await flushTasks()
  t.false(isSettled)
  await transactions.resolve({ transaction: 't', ticket: ticket! }, { committed: 1 })
  t.is((await settled).position, applier.state.position)
  await transactions.prepare({ ...request, transaction: 'u' })
  const never = history.settled(Date.now())
  leader.stop('the test is over')
  await t.throwsAsync(never, { instanceOf: NotLeading })
})
