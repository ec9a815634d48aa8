/** The limits of the NATS port that depend on time. */

import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test from 'ava'
import type { Grant } from '../../../server/services/streams/port/access.ts'
import { Account } from '../../../server/services/streams/port/account.ts'
import { answer } from '../../../server/services/streams/port/answers.ts'
import { ACCOUNT, CONSUMER_CHANGES, GUESTS, LOOKUPS } from '../../../server/services/streams/port/core/limits.ts'
import type { AckRequest } from '../../../server/services/streams/port/core/requests.ts'
import { Guests } from '../../../server/services/streams/port/guests.ts'
import type { Upstream } from '../../../server/services/streams/port/upstream.ts'
import { Wire } from '../../../server/services/streams/port/wire.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'

let ports = 0

function socketFrom(remoteAddress: string): Socket {
  const socket = Object.assign(new EventEmitter(), { remoteAddress, remotePort: ++ports, destroyed: false })
  return Object.assign(socket, {
    destroy: () => (socket.destroyed = true) && socket.emit('close'),
  }) as unknown as Socket
}

test('an address connects at a limited rate, and a full port drops guests of the address with the most', async t => {
  const clock = new ManualClock()
  const guests = new Guests(clock)
  const admit = (address: string) => {
    const socket = socketFrom(address)
    guests.admit(socket)
    return socket
  }
  const [first, member] = [admit('first'), admit('member')]
  guests.release(member)
  const burst = (GUESTS.perAddressAndSecond * GUESTS.burstMs) / 1000
  t.is(Array.from({ length: 1000 }, () => guests.admit(socketFrom('hasty'))).filter(Boolean).length, burst + 1)
  const crowd = Array.from({ length: 2 * GUESTS.total }, (_, i) => admit(`crowd ${i % 20}`))
  t.true(crowd.filter(({ destroyed }) => !destroyed).length < GUESTS.total)
  t.false(first.destroyed)
  await clock.advance(GUESTS.loginMs)
  t.deepEqual([first.destroyed, member.destroyed, crowd.every(({ destroyed }) => destroyed)], [true, false, true])
})

test('requests above their rate wait for a moment, and are then refused', async t => {
  const clock = new ManualClock()
  const account = new Account(clock, 'id', {} as Upstream, { changesPerSecond: 100, consumers: 1 })
  const counts = { admitted: 0, refused: 0 }
  const admit = async () => account.consumerChanges.admit()
  for (let i = 0; i < 100; i++)
    admit().then(
      () => counts.admitted++,
      () => counts.refused++,
    )
  await clock.advance(0)
  t.deepEqual(counts, { admitted: CONSUMER_CHANGES.burst, refused: 75 })
  await clock.advance(3000)
  t.deepEqual(counts, { admitted: 25, refused: 75 })
})

test('a lookup above the rate is refused at once, so that its connection pauses before the next frame', t => {
  const account = new Account(new ManualClock(), 'id', {} as Upstream, { changesPerSecond: 100, consumers: 1 })
  account.lookups.charge(2 * LOOKUPS.burst)
  t.throws(() => answer({ account } as never, { kind: 'ListStreams' } as never), { message: /exceeds 20 requests/ })
})

test('rounds wait until earlier changes are paid for, and a large change counts several times', async t => {
  const clock = new ManualClock()
  const account = new Account(clock, 'id', {} as Upstream, { changesPerSecond: 100, consumers: 1 })
  const [begun, cancel] = [[] as string[], new AbortController()]
  account.delivered(400 * 1024)
  for (const name of ['cancelled', 'a', 'b'])
    void account
      .turn('round', name === 'cancelled' ? cancel.signal : new AbortController().signal)
      .then(() => begun.push(name))
  cancel.abort()
  await clock.advance(999)
  t.deepEqual(begun, ['cancelled'])
  await clock.advance(1)
  t.deepEqual(begun, ['cancelled', 'a'])
  await clock.advance(10 * ACCOUNT.changesPerBatch)
  t.deepEqual(begun, ['cancelled', 'a', 'b'])
})

test('acknowledgements that wait are sent together, in a limited number, and at once when the server stops', async t => {
  const clock = new ManualClock()
  const [sent, refused] = [[] as number[], new Set<string>()]
  const upstream = { acknowledge: async () => void sent.push(clock.monotonic()) } as unknown as Upstream
  const account = new Account(clock, 'id', upstream, { changesPerSecond: 100, consumers: 1 })
  const { acknowledgements } = account
  const send = (consumer: string) =>
    void acknowledgements
      .send({ stream: 's' } as Grant, { consumer, place: 1 } as AckRequest, false)
      .catch(({ message }) => refused.add(message))
  acknowledgements.expect('s', 1)
  account.delivered(400 * 1024)
  for (let i = 0; i < 3; i++) {
    send('mine')
    await clock.advance(400)
  }
  t.deepEqual(sent.splice(0), [1000, 1000, 1000])
  for (let i = 0; i < 1000; i++) send(`consumer ${i}`)
  await acknowledgements.flush()
  t.deepEqual([sent.length, [...refused]], [ACCOUNT.waitingAckBatches, ['too many acknowledgements are waiting']])
})

test('acknowledgements go before the rounds that wait', async t => {
  const clock = new ManualClock()
  const account = new Account(clock, 'id', {} as Upstream, { changesPerSecond: 100, consumers: 1 })
  const begun: string[] = []
  account.delivered(400 * 1024)
  for (const kind of ['round', 'round', 'acknowledgements'] as const)
    void account.turn(kind, new AbortController().signal).then(() => begun.push(kind))
  await clock.advance(2000)
  t.deepEqual(begun, ['acknowledgements', 'round', 'round'])
})

for (const ending of ['closes', 'resets'])
  test(`the frames of a client that writes them and ${ending} its socket are handled at the usual pace`, async t => {
    const clock = new ManualClock()
    const socket = new Duplex({ read() {}, write() {} }) as Socket
    const seen = { frames: 0, finishedAt: 0 }
    const wire: Wire = new Wire(socket, clock, {
      received() {},
      written() {},
      frame: () => wire.pause(++seen.frames % 100 === 0 ? 100 : 0),
      finished: () => (seen.finishedAt = clock.monotonic()),
      failed: error => t.fail(error.message),
    })
    // The Python and Go clients write their buffer and close, without waiting for a PONG.
    const ack = 'PUB $JS.ACK.tavola-changes-123456789012-orders.mine.1.1.1.1700000000000000000.0 0\r\n\r\n'
    for (let i = 0; i < 4; i++) socket.push(ack.repeat(250))
    await clock.advance(0)
    socket.on('error', () => {}).destroy(ending === 'resets' ? new Error('ECONNRESET') : undefined)
    await clock.advance(2000)
    t.deepEqual(seen, { frames: 1000, finishedAt: 1000 })
  })

test('a client counts as stalled only while it takes nothing', async t => {
  const clock = new ManualClock()
  const taking: (() => void)[] = []
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, taken) => void taking.push(taken) }) as Socket
  const wire = new Wire(socket, clock, {
    received() {},
    frame() {},
    written() {},
    finished() {},
    failed: error => t.fail(error.message),
  })
  await clock.advance(60_000)
  for (let i = 0; i < 2; i++) {
    wire.send(Buffer.alloc(10))
    await clock.advance(1000)
  }
  t.like(wire, { unreadBytes: 20, stalledMs: 2000 })
  taking.shift()!()
  await clock.advance(1000)
  t.like(wire, { unreadBytes: 10, stalledMs: 1000 })
  taking.shift()!()
  await clock.advance(1000)
  t.like(wire, { unreadBytes: 0, stalledMs: 0 })
})
