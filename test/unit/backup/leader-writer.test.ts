import test from 'ava'
import { NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import type { Items } from '../../../server/cluster/state/database.ts'
import { validation } from '../../../server/data/model/errors.ts'
import { overloaded } from '../../../server/data/model/throttling.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { LogUnavailable } from '../../../server/ports/log/log.ts'
import { LeaderWriter } from '../../../server/services/backup/loading/leader-writer.ts'
import { item } from '../partition/fixtures.ts'
import { batchOf, given, tableRecord } from './fixtures.ts'

test('writing continues across leader changes', async t => {
  const { clock, leader } = await given()
  const trouble = [new NotLeading('gone'), new Interrupted('gone'), new LogUnavailable('away')]
  const write: Items['write'] = async (_, command) => {
    const outcome = await leader.write(command)
    const error = trouble.pop()
    if (error) throw error
    return outcome
  }
  const writer = new LeaderWriter({ items: { write } as Items, clock }, tableRecord(), NEVER_ABORTED)
  for (let i = 0; i < 5; i++) await writer.add(batchOf([item('a', i)]))
  await writer.done()
  t.is(trouble.length, 0)
  t.is((await leader.history.rows(undefined)).rows.length, 5)
})

test('invalid items are refused, and throttled ones are retried', async t => {
  const { clock } = await given()
  const quick = { ...clock, after: (_: number, task: () => void) => clock.after(0, task) }
  for (const [error, isRefused] of [
    [validation('too large'), true],
    [overloaded('log-backlog'), false],
  ] as const) {
    const write = () => Promise.reject(error)
    const writer = new LeaderWriter(
      { items: { write } as unknown as Items, clock: quick },
      tableRecord(),
      NEVER_ABORTED,
    )
    let refused: Error | undefined
    await writer.add(batchOf([item('a', 1)]), (_, error) => (refused = error))
    const done = writer.done()
    await (isRefused ? t.notThrowsAsync(done) : t.throwsAsync(done, { is: error }))
    t.is(refused, isRefused ? error : undefined)
  }
})
