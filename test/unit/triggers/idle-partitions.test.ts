/** Triggers on many idle partitions share one question per storage node. */
import test from 'ava'
import { IdlePartitions } from '../../../server/cluster/consumers/idle-partitions.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

function waiting(count: number, active: () => Promise<string[]>) {
  const clock = new ManualClock()
  const metadata = { list: async () => [{ key: 'nodes/n', value: '{"node":"n"}', version: 1 }] }
  const idle = new IdlePartitions({ metadata, reporters: { report: async () => [], active }, clock })
  const woken: string[] = []
  for (let i = 0; i < count; i++) void idle.changed(`p${i}`).then(() => woken.push(`p${i}`))
  return { clock, woken }
}

test('of many partitions, only the active ones are read, and the others once a minute', async t => {
  const active: string[] = []
  const { clock, woken } = waiting(100, async () => active)
  await clock.advance(30_000)
  t.deepEqual(woken, [])
  active.push('p7', 'another')
  await clock.advance(200)
  t.deepEqual(woken, ['p7'])
  await clock.advance(30_000)
  t.is(woken.length, 100)
})

test('all partitions are read if they are few, or if a node fails or is slow', async t => {
  const cases = [
    waiting(3, async () => t.fail()),
    waiting(100, () => Promise.reject(new Error('it is down'))),
    waiting(100, () => new Promise(() => {})),
  ]
  for (const { clock } of cases) await clock.advance(800)
  t.deepEqual(
    cases.map(({ woken }) => woken.length),
    [3, 100, 100],
  )
})
