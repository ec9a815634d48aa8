import { setImmediate } from 'node:timers/promises'
import test from 'ava'
import { atEndOfTurn } from '../../../server/base/async/end-of-turn.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { decodeNotice, encodeNotice, NoticeSchedule, noticeOf } from '../../../server/ports/log/jetstream/notices.ts'
import { ReceivedEntries } from '../../../server/ports/log/jetstream/received-entries.ts'

const entry = (position: number, size = 10) => ({ position, bytes: Buffer.alloc(size, String(position)) })
const positions = (heard: ReceivedEntries, after: number, maxBytes = 1e9) =>
  heard.after(after, maxBytes).map(({ position }) => position)

test('the notices of an own stream have the format of earlier versions', t => {
  const { position, bytes } = entry(2 ** 40, 64 * 1024)
  const head = Buffer.alloc(8)
  head.writeDoubleLE(position)
  const message = encodeNotice({ entries: [noticeOf(position, undefined, bytes)] })
  t.deepEqual(message, Buffer.concat([head, bytes]))
  t.deepEqual(decodeNotice(message), { entries: [{ position, bytes }] })
  t.deepEqual(decodeNotice(head), { entries: [{ position, bytes: undefined }] })
})

test('the notices of a shared stream contain small entries and only the places of large ones', t => {
  const entries = [0, 64 * 1024 + 1, 10].map((size, i) => noticeOf(7 + i, 2 ** 40 + i, Buffer.alloc(size, 'x')))
  t.deepEqual(
    entries.map(({ bytes }) => bytes?.length),
    [0, undefined, 10],
  )
  for (const notice of [
    { first: 1, entries },
    { first: 5, entries: [] },
    { first: 1, stream: 'r3s2-0-a', entries },
    { first: 5, stream: 'r3-0', entries: [] },
  ])
    t.deepEqual(decodeNotice(encodeNotice(notice)), notice)
})

test('notices wait only while other appends are in flight, and not for long', async t => {
  const timers = new Set<() => void>()
  const after = (_: number, task: () => void) => {
    timers.add(task)
    return () => void timers.delete(task)
  }
  const schedule = new NoticeSchedule({ ...systemClock, after })
  const sent: string[] = []
  const [a, b] = ['a', 'b'].map(name => () => void sent.push(name)) as [() => void, () => void]
  for (let i = 0; i < 4; i++) schedule.appendStarted()
  for (const announce of [a, b, a]) schedule.appendEnded(announce)
  await setImmediate()
  t.deepEqual([sent, timers.size], [[], 1])
  for (const task of timers) task()
  t.deepEqual(sent, ['a', 'b'])
  schedule.appendEnded(b)
  await setImmediate()
  t.deepEqual([sent, timers.size], [['a', 'b', 'b'], 0])
})

test('a notice waits if its leader proposes again in the same turn, until the leader pauses', async t => {
  const clock = { ...systemClock, after: () => () => {} }
  const schedule = new NoticeSchedule(clock)
  let notices = 0
  const announce = () => void notices++
  schedule.appendStarted()
  for (let entry = 0; entry < 3; entry++) {
    schedule.appendEnded(announce)
    atEndOfTurn(clock, () => schedule.appendStarted())
    await setImmediate()
  }
  t.is(notices, 0)
  schedule.appendEnded(announce)
  await setImmediate()
  t.is(notices, 1)
})

test('buffered entries are returned only without a gap', t => {
  const heard = new ReceivedEntries()
  for (const position of [4, 5, 5, 4, 6]) heard.add(entry(position))
  t.deepEqual(
    [3, 4, 5, 6, 9].map(after => positions(heard, after)),
    [[4, 5, 6], [5, 6], [6], [], []],
  )
  t.deepEqual(positions(heard, 2), [])
  t.deepEqual(positions(heard, 3, 11), [4, 5])
  heard.forget(4)
  t.deepEqual([positions(heard, 3), positions(heard, 4)], [[], [5, 6]])
  heard.add(entry(9))
  t.deepEqual([positions(heard, 4), positions(heard, 8)], [[], [9]])
  heard.add({ position: 10, bytes: undefined })
  t.deepEqual([positions(heard, 8), positions(heard, 9)], [[], []])
  heard.add(entry(11))
  t.deepEqual(positions(heard, 10), [11])
})

test('the buffer reports when it is full', t => {
  const heard = new ReceivedEntries()
  let position = 0
  while (!heard.isFull) heard.add(entry(++position, 16 * 1024))
  t.is(position, 64)
  heard.forget(position - 1)
  t.false(heard.isFull)
  heard.clear()
  t.deepEqual(positions(heard, position - 1), [])
})

test('a small entry keeps only its own notice alive', t => {
  const message = encodeNotice({ first: 1, entries: [entry(1, 250)] })
  t.is(decodeNotice(message).entries[0]!.bytes!.buffer.byteLength, message.length)
})

test('the limit of the buffer counts the objects of tiny entries', t => {
  const heard = new ReceivedEntries()
  for (let position = 1; position <= 5000; position++) heard.add(entry(position, 1))
  t.true(heard.isFull)
})
