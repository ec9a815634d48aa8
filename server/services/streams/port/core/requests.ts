/**
 * The list of the requests that the port allows.
 *
 * INV-S10  Nothing that a client sends is passed on to NATS. A message is parsed into one of these requests or refused,
 * and the port then makes a request of its own from the checked values.
 */
import { CONSUMER_NAME, storedSettings, TIME } from './consumers.ts'
import { Refusal } from './errors.ts'
import { BOOLEAN, COUNT, FILTER, type Json, NANOSECONDS, OBJECT, oneOf, parseObject, readFields } from './fields.ts'

/** `stream` is the client's claim. Only a `Grant` turns it into the name that NATS gets. */
type Consumer = { stream: string; consumer: string }
type Page = { offset: number; withDetails: boolean }

/** Zero means no limit for `maxBytes` and `expiresMs`, and no heartbeats. */
export type PullSettings = { batch: number; maxBytes: number; expiresMs: number; noWait: boolean; heartbeatMs: number }

export type ApiRequest =
  | { kind: 'AccountInfo' }
  | ({ kind: 'ListStreams'; subject: string | undefined } & Page)
  | { kind: 'StreamInfo'; stream: string; subjects: string | undefined; offset: number }
  | ({ kind: 'ListConsumers'; stream: string } & Page)
  | ({ kind: 'ConsumerInfo' } & Consumer)
  | ({ kind: 'DeleteConsumer' } & Consumer)
  | ({ kind: 'PauseConsumer'; until: string | undefined } & Consumer)
  | ({ kind: 'CreateConsumer'; settings: Json; action: string | undefined } & Consumer)

export type PullRequest = { kind: 'Pull'; pull: PullSettings } & Consumer
/** `numbers` are the last five tokens of the subject, and `place` is the message's sequence number in its stream. */
export type AckRequest = { kind: 'Ack'; numbers: string; place: number; verdict: string } & Consumer

export type Request = ApiRequest | PullRequest | AckRequest

const API = '$JS.API.'
const PULL = `${API}CONSUMER.MSG.NEXT.`
const ACK = /^\$JS\.ACK\.([^.]+)\.([^.]+)\.(\d{1,15}\.(\d{1,15})\.\d{1,15}\.\d{1,19}\.\d{1,15})$/
const MIN_HEARTBEAT_MS = 100

/** The first groups are the stream and the consumer. */
const ROUTES: [subject: RegExp, read: (body: Json, target: Consumer) => Request][] = [
  [/^INFO$/, () => ({ kind: 'AccountInfo' })],
  [/^STREAM\.NAMES$/, body => streamList(body, false)],
  [/^STREAM\.LIST$/, body => streamList(body, true)],
  [/^STREAM\.INFO\.([^.]+)$/, streamInfo],
  [/^CONSUMER\.NAMES\.([^.]+)$/, (body, { stream }) => consumerList(body, stream, false)],
  [/^CONSUMER\.LIST\.([^.]+)$/, (body, { stream }) => consumerList(body, stream, true)],
  [/^CONSUMER\.INFO\.([^.]+)\.([^.]+)$/, (_, target) => ({ kind: 'ConsumerInfo', ...target })],
  [/^CONSUMER\.DELETE\.([^.]+)\.([^.]+)$/, (_, target) => ({ kind: 'DeleteConsumer', ...target })],
  [/^CONSUMER\.PAUSE\.([^.]+)\.([^.]+)$/, pause],
  // A client may repeat the filter of the settings at the end of the subject.
  [/^CONSUMER\.(?:DURABLE\.)?CREATE\.([^.]+)\.([^.]+)(?:\..+)?$/, creation],
  [/^CONSUMER\.MSG\.NEXT\.([^.]+)\.([^.]+)$/, pull],
]

/** Errors: Refusal. */
export function parseRequest(subject: string, body: string): Request {
  const [, stream, consumer, numbers, place] = ACK.exec(subject) ?? []
  if (numbers)
    return { kind: 'Ack', ...checked(stream, consumer), numbers, place: Number(place), verdict: verdictOf(body) }
  for (const [pattern, read] of subject.startsWith(API) ? ROUTES : []) {
    const match = pattern.exec(subject.slice(API.length))
    if (!match) continue
    const isCount = read === pull && /^\d{1,9}$/.test(body)
    return read(isCount ? { batch: Number(body) } : parseObject(body), checked(match[1], match[2]))
  }
  throw new Refusal(403, 'this port allows only named pull consumers on the change streams of your account')
}

/** Tells in which form the sender of a request expects a refusal. */
export function formOf(subject: string): 'status' | 'json' | 'error' {
  if (subject.startsWith(PULL)) return 'status'
  return subject.startsWith(API) ? 'json' : 'error'
}

function checked(stream = '', consumer?: string): Consumer {
  if (consumer !== undefined && !CONSUMER_NAME.read(consumer))
    throw new Refusal(400, `the name of a consumer must be ${CONSUMER_NAME.expected}`)
  return { stream, consumer: consumer ?? '' }
}

function streamList(body: Json, withDetails: boolean): Request {
  const { offset = 0, subject } = readFields(body, { offset: COUNT, subject: FILTER })
  return { kind: 'ListStreams', offset, subject, withDetails }
}

/** The changes of a table are only removed from the front, so `deleted_details` would list nothing. */
function streamInfo(body: Json, { stream }: Consumer): Request {
  const read = readFields(body, { offset: COUNT, subjects_filter: FILTER, deleted_details: BOOLEAN })
  return { kind: 'StreamInfo', stream, subjects: read.subjects_filter, offset: read.offset ?? 0 }
}

function consumerList(body: Json, stream: string, withDetails: boolean): Request {
  return { kind: 'ListConsumers', stream, offset: readFields(body, { offset: COUNT }).offset ?? 0, withDetails }
}

function creation(body: Json, target: Consumer): Request {
  const sameStream = { expected: 'the stream in the subject', read: oneOf(target.stream).read }
  const fields = { stream_name: sameStream, config: OBJECT, action: oneOf('create', 'update'), pedantic: BOOLEAN }
  const { config = {}, action } = readFields(body, fields)
  return { kind: 'CreateConsumer', ...target, settings: storedSettings(target.consumer, config), action }
}

/** Without a time, the consumer resumes. */
function pause(body: Json, target: Consumer): Request {
  return { kind: 'PauseConsumer', ...target, until: readFields(body, { pause_until: TIME }).pause_until }
}

function pull(body: Json, target: Consumer): Request {
  const fields = { batch: COUNT, max_bytes: COUNT, no_wait: BOOLEAN, expires: NANOSECONDS, idle_heartbeat: NANOSECONDS }
  const { batch = 1, max_bytes = 0, no_wait = false, expires = 0, idle_heartbeat = 0 } = readFields(body, fields)
  const heartbeatMs = idle_heartbeat && Math.max(MIN_HEARTBEAT_MS, idle_heartbeat / 1e6)
  const settings = { batch, maxBytes: max_bytes, noWait: no_wait, expiresMs: expires / 1e6, heartbeatMs }
  return { kind: 'Pull', ...target, pull: settings }
}

/** `+NXT` is missing, because it is also a pull. The reason of a `+TERM` is left out, because NATS would publish it. */
function verdictOf(body: string): string {
  if (body === '' || body === '+ACK' || body === '+OK') return '+ACK'
  if (body === '-NAK' || body === '+WPI') return body
  if (body.startsWith('+TERM')) return '+TERM'
  if (!body.startsWith('-NAK ')) throw new Refusal(403, 'an acknowledgement must be +ACK, -NAK, +WPI or +TERM')
  return `-NAK ${JSON.stringify(readFields(parseObject(body.slice('-NAK '.length)), { delay: NANOSECONDS }))}`
}
