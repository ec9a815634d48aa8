/** Consumers of idle partitions share one question per storage process. */
import test from 'ava'
import { abortedWhen, NEVER_ABORTED } from '../../../server/base/async/signal.ts'
import { PartitionEnds } from '../../../server/cluster/consumers/partition-ends.ts'
import type { EndsAnswer } from '../../../server/cluster/state/leaders.ts'
import { EndJournal } from '../../../server/cluster/storage-node/calls/end-journal.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { item, put } from '../partition/fixtures.ts'
import { lead } from '../replica/fakes.ts'

function hosting(count: number) {
  const clock = new ManualClock()
  const led = new Map<string, number | undefined>(Array.from({ length: count }, (_, i) => [`p${i}`, 5]))
  const requests = new Map<string, number>()
  const answers: EndsAnswer[] = []
  const process = { journal: new EndJournal(clock), fault: undefined as (() => Promise<never>) | undefined }
  const host = {
    ends(since: number) {
      if (process.fault) return process.fault()
      const partitions = [...led].map(([id, settledEnd]) => ({
        id,
        leader: { settledEnd: () => settledEnd, activity: requests.get(id) ?? 0 },
      }))
      answers.push(process.journal.answer(partitions, since))
      return answers.at(-1)!
    },
  }
  const ends = new PartitionEnds({ leaders: { hostOf: () => host }, clock })
  const woken: string[] = []
  const waitForAll = () => {
    for (const id of led.keys()) void ends.changed(id, 5, NEVER_ABORTED).then(() => woken.push(id))
  }
  return { clock, led, requests, host, answers, process, ends, woken, waitForAll }
}

test('idle partitions appear in one answer, and wake nobody until they change', async t => {
  const { clock, led, answers, woken, waitForAll } = hosting(1000)
  waitForAll()
  await clock.advance(20_000)
  t.deepEqual(woken, [])
  t.is(answers.length, 100)
  t.is(answers.flatMap(({ ends }) => ends).length, 1000)
  led.set('p7', 6).set('p8', undefined)
  await clock.advance(200)
  t.deepEqual(woken, ['p7', 'p8'])
  led.delete('p9')
  await clock.advance(200)
  t.deepEqual(woken, ['p7', 'p8', 'p9'])
})

test('a process that was restarted is not taken to be unchanged', async t => {
  const { clock, led, process, woken, waitForAll } = hosting(3)
  waitForAll()
  await clock.advance(400)
  process.journal = new EndJournal(clock)
  led.delete('p1')
  await clock.advance(200)
  t.deepEqual(woken, ['p1'])
})

test('all consumers read for themselves if the process fails or is slow', async t => {
  for (const fault of [() => Promise.reject(new Error('it is down')), () => new Promise<never>(() => {})]) {
    const { clock, process, woken, waitForAll } = hosting(3)
    waitForAll()
    await clock.advance(400)
    process.fault = fault
    await clock.advance(800)
    t.is(woken.length, 3)
  }
})

test('the questions end with the last wait', async t => {
  const { clock, answers, ends } = hosting(1)
  const aborted = abortedWhen(() => clock.monotonic() >= 1000)
  void ends.changed('p0', 5, aborted)
  await clock.advance(10_000)
  t.is(answers.length, 5)
})

test('a partition is in use for a while after it gets a leader or a request', async t => {
  const { clock, led, requests, ends } = hosting(2)
  const used = async () => ['p0', 'p1', 'followed'].filter(await ends.readUse(led.keys()))
  t.deepEqual(await used(), ['p0', 'p1'])
  await clock.advance(40_000)
  t.deepEqual(await used(), [])
  requests.set('p1', 1)
  for (let i = 0; i < 2; i++) t.deepEqual(await used(), ['p1'])
  led.delete('p1')
  t.deepEqual(await used(), [], 'a complete answer does not put idle partitions in use')
})

test('reads wake no consumer, and a steady flow of them is reported once', async t => {
  const { clock, requests, answers, woken, waitForAll } = hosting(3)
  waitForAll()
  await clock.advance(40_000)
  answers.length = 0
  for (let count = 1; count <= 100; count++) {
    requests.set('p1', count)
    await clock.advance(1000)
  }
  t.deepEqual(woken, [])
  t.deepEqual(
    answers.flatMap(({ ends }) => ends),
    [['p1', 5, true]],
  )
})

test('a leader has no settled end during a write, or after it has stopped', async t => {
  const { leader, applier } = await lead()
  t.is(leader.settledEnd(0), applier.state.position)
  const written = leader.write(put(item('a', 1)))
  t.is(leader.settledEnd(0), undefined)
  await written
  t.is(leader.settledEnd(0), applier.state.position)
  leader.stop('another node leads')
  t.is(leader.settledEnd(0), undefined)
})
