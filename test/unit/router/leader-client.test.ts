/** Finding a leader that has moved. */
import test from 'ava'
import { callLeader } from '../../../server/cluster/router/leader-client.ts'
import type { Leaders, PartitionLeader } from '../../../server/cluster/state/leaders.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { clock } from '../replica/fakes.ts'

/** Creates nodes with scripted responses. `first` is the presumed leader. */
function nodes(answers: Record<string, () => string>, first: string) {
  const asked: string[] = []
  const hints: (string | undefined)[] = []
  let hinted: string | undefined
  let slept = 0
  const leaders: Leaders = {
    find: () => (hinted ?? first) as unknown as PartitionLeader,
    hint: (_, node) => {
      hinted = node
      hints.push(node)
    },
  }
  const counting = {
    ...clock,
    after: (ms: number, task: () => void) => {
      slept += 1
      return clock.after(ms / 10, task)
    },
  }
  const ask = () =>
    callLeader(leaders, counting, 'p', leader => {
      const node = leader as unknown as string
      asked.push(node)
      return answers[node]!()
    })
  return { ask, asked, hints, slept: () => slept }
}

const refuses = (leader?: string) => () => {
  throw new NotLeading('elsewhere', leader)
}

test('a redirect is followed immediately', async t => {
  const { ask, asked, slept } = nodes({ a: refuses('b'), b: () => 'yes' }, 'a')
  t.is(await ask(), 'yes')
  t.deepEqual(asked, ['a', 'b'])
  t.is(slept(), 0)
})

test('circular redirects do not cause a busy loop', async t => {
  let count = 0
  const late = () => {
    if (++count < 10) throw new NotLeading('elsewhere', 'b')
    return 'yes'
  }
  const { ask, slept } = nodes({ a: refuses('b'), b: late }, 'a')
  t.is(await ask(), 'yes')
  t.is(slept(), 9)
})

test('a wrong redirect is forgotten', async t => {
  let count = 0
  const first = () => {
    if (++count === 1) throw new NotLeading('elsewhere', 'b')
    return 'yes'
  }
  const { ask, asked, hints } = nodes({ a: first, b: refuses() }, 'a')
  t.is(await ask(), 'yes')
  t.deepEqual(asked, ['a', 'b', 'a'])
  t.deepEqual(hints, ['b', undefined])
})

test('an interrupted call is not sent to another node', async t => {
  const interrupted = () => {
    throw new Interrupted('who knows', 'b')
  }
  const { ask, asked } = nodes({ a: interrupted, b: () => 'yes' }, 'a')
  await t.throwsAsync(ask, { instanceOf: Interrupted })
  t.deepEqual(asked, ['a'])
})

test('between distant sites, a request waits longer for a leader', async t => {
  const manual = new ManualClock()
  const find = () => (manual.monotonic() >= 5200 ? ({} as PartitionLeader) : undefined)
  const ask = (leaders: Leaders) => callLeader(leaders, manual, 'p', () => 'answered').catch(() => 'failed')
  const answers = Promise.all([ask({ find }), ask({ find, waitMs: 15_000 })])
  await manual.advance(5300)
  t.deepEqual(await answers, ['failed', 'answered'])
})

test('an interrupted write to a deleted table counts as refused, unless other regions may have it', async t => {
  const leaders = { find: () => ({}) as PartitionLeader }
  const write = (outlivesTable: boolean) =>
    callLeader(leaders, clock, 'p', () => Promise.reject(new Interrupted('closed')), {
      gone: () => new Error('not found'),
      moved: () => undefined,
      outlivesTable,
    })
  await t.throwsAsync(write(false), { message: 'not found' })
  await t.throwsAsync(write(true), { instanceOf: Interrupted })
})
