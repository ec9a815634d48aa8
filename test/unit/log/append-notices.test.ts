import test from 'ava'
import { decodeNotice, encodeNotice, ReceivedEntries } from '../../../server/ports/log/jetstream/append-notices.ts'

const entry = (position: number, size = 10) => ({ position, bytes: Buffer.alloc(size, String(position)) })
const positions = (heard: ReceivedEntries, after: number, maxBytes = 1e9) =>
  heard.after(after, maxBytes).map(({ position }) => position)

test('notices contain small entries and only the position of large ones', t => {
  for (const given of [entry(7), entry(2 ** 40, 16 * 1024)]) t.deepEqual(decodeNotice(encodeNotice(given)), given)
  t.deepEqual(decodeNotice(encodeNotice(entry(8, 16 * 1024 + 1))), { position: 8, bytes: undefined })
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
  t.is(position, 65)
  heard.forget(position - 1)
  t.false(heard.isFull)
  heard.clear()
  t.deepEqual(positions(heard, position - 1), [])
})
