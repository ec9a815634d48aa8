import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { AppendGroups } from '../../../server/ports/log/jetstream/append-groups.ts'

function setUp() {
  const timers = new Set<() => void>()
  const after = (_: number, task: () => void) => {
    timers.add(task)
    return () => void timers.delete(task)
  }
  const groups = new AppendGroups({ ...systemClock, after })
  const answers = new Map<string, () => void>()
  const append = (name: string, stream = 's') =>
    groups.join(stream, () => new Promise(resolve => answers.set(name, () => resolve(name))))
  const sent = async () => {
    await setImmediate()
    await setImmediate()
    return [...answers.keys()].join('')
  }
  return { timers, append, sent, answer: (name: string) => answers.get(name)!() }
}

test('appends wait for the whole group before them in their stream', async t => {
  const { timers, append, sent, answer } = setUp()
  const first = append('a')
  void append('b')
  t.is(await sent(), 'ab')
  for (const [name, stream] of [['c'], ['d'], ['x', 'other']]) void append(name!, stream)
  answer('a')
  t.is(await first, 'a')
  t.is(await sent(), 'abx')
  answer('b')
  t.is(await sent(), 'abxcd')
  for (const name of 'xcd') answer(name)
  await sent()
  t.is(timers.size, 0)
  void append('e')
  t.is(await sent(), 'abxcde')
})

test('a group without an answer does not block the next, and its late answer starts no further one', async t => {
  const { timers, append, sent, answer } = setUp()
  void append('a')
  await sent()
  void append('b')
  for (const task of [...timers]) task()
  t.is(await sent(), 'ab')
  void append('c')
  answer('a')
  t.is(await sent(), 'ab')
})
