import test from 'ava'
import { HOLD_MS } from '../../../server/engine/replica/reads/history.ts'
import { LogRetention } from '../../../server/services/backup/snapshots/log-retention.ts'
import { given } from './fixtures.ts'

test('a log is retained until it is released, however long the copy takes', async t => {
  const { leader, clock } = await given()
  let elapsed = 0
  let renew = () => {}
  clock.monotonic = () => elapsed
  const hold = new LogRetention('copy', {
    ...clock,
    after(ms, task) {
      renew = () => {
        elapsed += ms
        task()
      }
      return () => (renew = () => {})
    },
  })
  const everything = leader.acknowledged()
  const start = await hold.take(leader.history)
  while (elapsed < 3 * HOLD_MS) {
    renew()
    t.is(leader.acknowledged(), start)
  }
  await hold.release()
  t.is(leader.acknowledged(), everything)
  renew()
  t.is(leader.acknowledged(), everything)
})
