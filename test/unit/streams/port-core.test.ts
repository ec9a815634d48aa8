/** The pure core of the NATS port, with generated input. */
import test from 'ava'
import {
  checkUpdate,
  hasSettings,
  shownAck,
  storedSettings,
} from '../../../server/services/streams/port/core/consumers.ts'
import { ProtocolError, Refusal } from '../../../server/services/streams/port/core/errors.ts'
import { errorFrame, headOf } from '../../../server/services/streams/port/core/frames.ts'
import { CONNECTION, ROUND } from '../../../server/services/streams/port/core/limits.ts'
import { type Frame, FrameParser } from '../../../server/services/streams/port/core/parser.ts'
import { PullProgress } from '../../../server/services/streams/port/core/pull-progress.ts'
import { parseRequest } from '../../../server/services/streams/port/core/requests.ts'
import { RoundSize } from '../../../server/services/streams/port/core/round-size.ts'
import { Subscriptions } from '../../../server/services/streams/port/core/subscriptions.ts'
import fc from '../../helpers/fast-check.ts'

const word = fc.stringMatching(/^[!-~]{1,12}$/)
const bytes = (text: string) => Buffer.byteLength(text)
const cuts = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 8 })

/** A frame, and its text. */
const frames = fc.array(
  fc.oneof(
    fc.constantFrom<[Frame, string]>([{ op: 'PING' }, 'ping\r\n'], [{ op: 'PONG' }, 'PONG\n']),
    fc
      .tuple(word, word)
      .map(([subject, sid]): [Frame, string] => [{ op: 'SUB', subject, sid }, `SUB ${subject}\tq ${sid}\r\n`]),
    fc
      .tuple(word, fc.nat())
      .map(([sid, max]): [Frame, string] => [{ op: 'UNSUB', sid, max }, `UNSUB ${sid} ${max} \r\n`]),
    fc
      .tuple(
        word,
        fc.option(word, { nil: undefined }),
        fc.string({ unit: 'grapheme' }),
        fc.constantFrom('', 'NATS/1.0\r\nA: b\r\n\r\n'),
      )
      .map(([subject, reply, text, head]): [Frame, string] => {
        const body = `${text}\r\nPING\r\n`
        const line = `${head ? 'HPUB' : 'PUB'} ${subject} ${reply ?? ''} ${head.length || ''} ${bytes(head + body)}`
        return [{ op: 'PUB', subject, reply, body }, `${line}\r\n${head}${body}\r\n`]
      }),
  ),
)

/** Returns the frames, and at last the error if there is one. */
function parse(input: Buffer, sizes: number[]): (Frame | string)[] {
  const [parser, parsed] = [new FrameParser(), [] as (Frame | string)[]]
  try {
    for (let at = 0, i = 0; at < input.length; i++) {
      parser.push(input.subarray(at, (at += sizes[i % sizes.length]!)))
      for (let frame = parser.next(); frame; frame = parser.next()) parsed.push(frame)
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    parsed.push(error.message)
  }
  return parsed
}

test('frames are the same however the input is cut', t => {
  const property = fc.property(frames, cuts, (all, sizes) => {
    t.deepEqual(
      parse(Buffer.from(all.map(([, text]) => text).join('')), sizes),
      all.map(([frame]) => frame),
    )
  })
  fc.assert(property, { numRuns: 300 })
})

test('damaged input gives frames without control characters, or a protocol error', t => {
  const damage = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(10, 13, 32, 45, 57))), {
    minLength: 1,
  })
  const property = fc.property(frames, damage, cuts, (all, changes, sizes) => {
    const input = Buffer.from(all.map(([, text]) => text).join(''))
    for (const [at, byte] of changes) input[at % input.length] = byte
    const parsed = parse(input, sizes)
    t.deepEqual(parsed, parse(input, [input.length]))
    for (const frame of parsed)
      if (typeof frame === 'object')
        t.regex(Object.values({ ...frame, body: '', json: '' }).join(''), /^[!-~\x80-\xff]*$/)
  })
  fc.assert(property, { numRuns: 1000 })
})

test('a frame at the limits is accepted, and one byte more is refused before its body arrives', t => {
  const { payloadBytes: size, lineBytes } = CONNECTION
  t.like(parse(Buffer.from(`PUB a ${size}\r\n${'x'.repeat(size)}\r\n`), [1000]), [{ op: 'PUB' }])
  t.deepEqual(parse(Buffer.from(`PUB a ${size + 1}\r\n`), [1000]), ['Maximum Payload Violation'])
  t.like(parse(Buffer.from(`${'CONNECT {}'.padEnd(lineBytes - 1)}\n`), [1000]), [{ op: 'CONNECT' }])
  t.deepEqual(parse(Buffer.from(`${'CONNECT {}'.padEnd(lineBytes)}\n`), [1000]), ['Maximum Control Line Exceeded'])
})

test('any request is refused, or has only checked names and known settings (INV-S10)', t => {
  const verbs = [
    'CONSUMER.CREATE',
    'CONSUMER.DURABLE.CREATE',
    'CONSUMER.MSG.NEXT',
    'CONSUMER.DELETE',
    'CONSUMER.PAUSE',
    'STREAM.INFO',
    'STREAM.PURGE',
  ]
  const token = fc.oneof(
    { arbitrary: fc.constant('a'), weight: 6 },
    fc.constantFrom('*', '>', '', '..', 'team~a'),
    word,
  )
  const subject = fc.oneof(
    fc.tuple(fc.constantFrom(...verbs), token, token).map(parts => `$JS.API.${parts.join('.')}`),
    fc.tuple(token, token).map(parts => `$JS.ACK.${parts.join('.')}.1.2.3.4.5`),
  )
  const known = ['name', 'durable_name', 'description', 'filter_subject', 'metadata', 'backoff', 'max_ack_pending']
  const key = fc.constantFrom(...known, 'deliver_subject', 'DELIVER_SUBJECT', 'sourcing', 'constructor', '__proto__')
  const config = fc.dictionary(key, fc.oneof(token, fc.jsonValue({ maxDepth: 2 })), { maxKeys: 2 })
  const body = fc.oneof(
    config.map(config => JSON.stringify({ config })),
    fc.json({ maxDepth: 2 }),
    fc.constantFrom('', '+NXT', '+TERM x', '-NAK {"delay":1}'),
  )
  const kinds = new Set<string>()
  const property = fc.property(subject, body, (subject, body) => {
    let request: ReturnType<typeof parseRequest>
    try {
      request = parseRequest(subject, body)
    } catch (error) {
      if (error instanceof Refusal) return
      throw error
    }
    kinds.add(request.kind)
    if ('consumer' in request) t.regex(request.consumer, /^[^\s.*>~]+$/)
    if (request.kind === 'Ack') t.regex(request.verdict, /^(\+ACK|\+TERM|-NAK {"delay":1})$/)
    if (request.kind !== 'CreateConsumer') return
    t.true(Object.keys(request.settings).every(name => known.includes(name)))
    t.deepEqual(
      [request.settings.name, request.settings.durable_name ?? request.settings.name],
      Array(2).fill(`team~${request.consumer}`),
    )
  })
  fc.assert(property, { numRuns: 2000 })
  t.deepEqual([...kinds].sort(), ['Ack', 'CreateConsumer', 'DeleteConsumer', 'PauseConsumer', 'Pull'])
})

test('the rounds of a pull deliver what one pull from NATS would, and tell the client the rest', t => {
  const size = fc.oneof(fc.integer({ min: 100, max: 3000 }), fc.integer({ min: 100, max: 3 * ROUND.bytes }))
  const limit = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 10 * ROUND.bytes }))
  const property = fc.property(
    fc.array(size, { maxLength: 300, size: 'max' }),
    fc.integer({ min: 1, max: 400 }),
    limit,
    (sizes, batch, maxBytes) => {
      const take = (from: number[], count: number, room: number) => {
        let taken = 0
        for (; taken < Math.min(count, from.length) && from[taken]! <= room; taken++) room -= from[taken]!
        return { taken, room }
      }
      const progress = new PullProgress({ batch, maxBytes, noWait: true, expiresMs: 0, heartbeatMs: 0 }, 0)
      const [left, roundSize] = [[...sizes], new RoundSize()]
      while (!progress.isOver(0)) {
        const round = progress.beginRound(0, roundSize.changes)
        t.true(round.batch <= ROUND.changes && round.max_bytes <= ROUND.maxBytes)
        const { taken, room } = take(left, round.batch, round.max_bytes)
        for (const bytes of left.splice(0, taken)) {
          progress.delivered(bytes)
          roundSize.delivered(bytes, false)
        }
        roundSize.endRound()
        progress.endRound(
          round,
          taken === round.batch || room === 0 ? 'full' : left.length === 0 ? 'empty' : 'too-large',
        )
      }
      const { taken, room } = take(sizes, batch, maxBytes || Number.POSITIVE_INFINITY)
      t.is(sizes.length - left.length, taken)
      const rest = `Nats-Pending-Messages: ${batch - taken}\r\nNats-Pending-Bytes: ${maxBytes && room}\r\n\r\n`
      if (room === 0 || (taken === batch && !maxBytes)) t.is(progress.ending(), undefined)
      else t.true(progress.ending()!.endsWith(rest))
    },
  )
  fc.assert(property, { numRuns: 200 })
})

test('a round of repeated changes never reaches its limit of bytes, also if another connection had them first', t => {
  const size = fc.oneof(fc.integer({ min: 100, max: 3000 }), fc.constant(ROUND.unknownBytes))
  const runs = fc.array(fc.tuple(size, fc.integer({ min: 1, max: 150 })), { minLength: 1 })
  const property = fc.property(runs, fc.boolean(), (runs, isSameConnection) => {
    const roundSize = new RoundSize()
    for (const isRepeated of isSameConnection ? [false, true] : [true]) {
      const left = runs.flatMap(([bytes, count]) => Array<number>(count).fill(bytes))
      while (left.length > 0) {
        const round = left.splice(0, roundSize.changes)
        if (isRepeated) t.true(round.reduce((sum, bytes) => sum + bytes) <= ROUND.maxBytes)
        for (const bytes of round) roundSize.delivered(bytes, isRepeated)
        roundSize.endRound()
      }
    }
  })
  fc.assert(property, { numRuns: 50 })
})

test('settings are the same in any order, with defaults spelled out, and as the clients and version 0.7 write them', t => {
  const given = { durable_name: 'mine', ack_policy: 'explicit', max_ack_pending: 1 }
  const described = {
    ...{ ...given, name: 'mine', deliver_policy: 'all', ack_wait: 30e9, max_deliver: -1, replay_policy: 'instant' },
    ...{ max_waiting: 512, num_replicas: 0, metadata: { '_nats.level': '5', '_nats.req.level': '0' } },
  }
  const stored = { ...described, name: 'team~mine', durable_name: 'team~mine' }
  const isSame = (settings: object, more = {}) =>
    hasSettings({ config: { ...stored, ...more } }, storedSettings('mine', { ...settings }))
  const python = { name: null, max_ack_pending: 1, ack_wait: 0, idle_heartbeat: 0, inactive_threshold: 0 }
  const go = { ...described, priority_policy: 'none', pause_until: '0001-01-01T00:00:00Z' }
  for (const settings of [given, { ...python, ...given, replay_policy: 'instant' }, go]) {
    t.true(isSame(settings))
    t.true(isSame(settings, { metadata: { 'tavola.settings': 'a hash' } }))
  }
  const others = [{ max_ack_pending: 0 }, { ack_wait: 1e9 }, { description: 'a' }, { metadata: { a: 'b' } }]
  for (const other of [...others, { durable_name: '' }, { backoff: [30e9] }]) t.false(isSame({ ...given, ...other }))
  t.true(isSame({ ...given, backoff: [1e9, 2e9] }, { backoff: [1e9, 2e9], ack_wait: 1e9 }))
  t.true(isSame({ ...given, max_ack_pending: 0, ack_wait: 1e8 }, { max_ack_pending: 1000, ack_wait: 1e8 }))
  const from = (opt_start_time: string) =>
    isSame({ ...given, opt_start_time }, { opt_start_time: '2026-01-01T00:00:00.12Z' })
  t.deepEqual([from('2026-01-01T01:00:00.120000+01:00'), from('2026-01-01T00:00:00.120001Z')], [true, false])
})

test('max_ack_pending is lowered to its limit, which shrinks with the shortest wait', t => {
  const limitOf = (config: object) => {
    const body = JSON.stringify({ stream_name: 's', config: { durable_name: 'a', ack_policy: 'explicit', ...config } })
    return (parseRequest('$JS.API.CONSUMER.CREATE.s.a', body) as { settings: Record<string, unknown> }).settings
      .max_ack_pending
  }
  // The Go client's PullSubscribe fills in 65,536.
  for (const max_ack_pending of [65_536, -1, 10_000]) t.is(limitOf({ max_ack_pending }), 10_000)
  t.deepEqual([{}, { ack_wait: 5e8 }, { ack_wait: 1e8 }, { backoff: [9e9, 1e8] }].map(limitOf), [
    undefined,
    undefined,
    200,
    200,
  ])
  const info = { num_ack_pending: 3000, config: { ack_wait: 30e9 } }
  t.throws(() => checkUpdate(info, { ack_wait: 1e8 }), { message: /3000 unacknowledged .* allows 200; acknowledge/ })
  t.notThrows(() => checkUpdate(info, { ack_wait: 2e9 }))
})

test('both forms of an acknowledgement subject reach the client in the short form', t => {
  const shown = { subject: '$JS.ACK.s.mine.1.7.2.1700000000000000000.0', place: 7, isRepeated: false }
  for (const head of ['', '_.ABCDEFGH.'])
    t.deepEqual(shownAck(`$JS.ACK.${head}s.team~mine.1.7.2.1700000000000000000.0`), shown)
})

test('a subscription ends after the number of messages that its client has named', t => {
  const subscriptions = new Subscriptions('tavola')
  subscriptions.add('1', '_INBOX.a.*')
  t.deepEqual(
    ['_INBOX.a.b', '_INBOX.a', '_INBOX.a.b.c'].map(reply => subscriptions.find(reply)),
    ['1', undefined, undefined],
  )
  t.true(subscriptions.receive('1'))
  subscriptions.remove('1', 2)
  t.deepEqual([subscriptions.receive('1'), subscriptions.receive('1')], [true, false])
})

test('a reason that quotes the client cannot begin another frame or header', t => {
  t.is(errorFrame("a'\r\nPING").toString(), "-ERR 'a`??PING'\r\n")
  t.is(headOf([], '400 a\r\nB: c'), 'NATS/1.0 400 a??B: c\r\n\r\n')
})
