/**
 * The names and settings of the teams' consumers. On NATS, each name has a prefix that no client sees or can leave out.
 * The platform's consumers lack that prefix, so a team cannot reach them (INV-S10).
 */
import { isDeepStrictEqual } from 'node:util'
import { hasGap, skipsGaps, TEAM_PREFIX } from '../../publish/gaps.ts'
import { Refusal } from './errors.ts'
import {
  BOOLEAN,
  COUNT,
  FILTER,
  type Field,
  integer,
  isObject,
  type Json,
  listOf,
  NANOSECONDS,
  oneOf,
  readFields,
  text,
} from './fields.ts'

/** The members of NATS's description of a consumer that the port reads. */
type ConsumerConfig = { ack_policy?: string; ack_wait?: number; backoff?: number[]; max_ack_pending?: number }
type ConsumerInfo = { config: ConsumerConfig; num_ack_pending: number }

export const CONSUMER_NAME = text(/^[\w=@:+,-]{1,128}$/, '1 to 128 letters, digits or characters of _=@:+,-')

/** A stored consumer may have this key in its metadata. It is no setting. */
const SETTINGS_HASH = 'tavola.settings'
const MAX_METADATA_BYTES = 1024
export const MAX_ACK_PENDING = 10_000
/** NATS visits every unacknowledged change once per wait. A consumer may cause this many visits per second. */
const VISITS_PER_SECOND = 2000
/** The wait is at least 100 ms, because NATS runs a timer for each. */
const ACK_WAIT = integer(1e8, 1e18)

export const TIME = text(/^[\dTZ:.+-]{20,35}$/, 'a time in the format of RFC 3339')

const METADATA: Field<Json> = {
  expected: `an object of strings with at most ${MAX_METADATA_BYTES} bytes`,
  read(value) {
    if (!isObject(value) || Object.values(value).some(each => typeof each !== 'string')) return undefined
    // A client that edits a consumer sends back the keys that NATS has added.
    const own = ownMetadata(value)
    return Buffer.byteLength(JSON.stringify(own)) <= MAX_METADATA_BYTES ? own : undefined
  },
}

/** None of these makes NATS send anything anywhere, or exempts the consumer from a limit. */
const SETTINGS = {
  name: CONSUMER_NAME,
  durable_name: CONSUMER_NAME,
  description: text(/^.{1,1024}$/s, 'a text of at most 1024 characters'),
  deliver_policy: oneOf('all', 'last', 'new', 'by_start_sequence', 'by_start_time', 'last_per_subject'),
  opt_start_seq: COUNT,
  opt_start_time: TIME,
  pause_until: TIME,
  ack_policy: oneOf('explicit', 'all', 'none'),
  ack_wait: ACK_WAIT,
  backoff: listOf(32, ACK_WAIT),
  max_deliver: integer(-1, Number.MAX_SAFE_INTEGER),
  max_ack_pending: integer(-1, Number.MAX_SAFE_INTEGER),
  max_waiting: integer(1, 512),
  filter_subject: FILTER,
  filter_subjects: listOf(100, FILTER),
  replay_policy: oneOf('instant', 'original'),
  priority_policy: oneOf('none'),
  headers_only: BOOLEAN,
  inactive_threshold: NANOSECONDS,
  num_replicas: integer(1, 5),
  mem_storage: BOOLEAN,
  metadata: METADATA,
}

/** NATS fills these in. A consumer without acknowledgements gets neither of `ACK_DEFAULTS`. */
const DEFAULTS = {
  ...{ deliver_policy: 'all', ack_policy: 'none', replay_policy: 'instant', priority_policy: 'none' },
  ...{ max_deliver: -1, max_waiting: 512 },
}
const ACK_DEFAULTS = { ack_wait: 30e9, max_ack_pending: 1000 }

export function storedName(name: string): string {
  return TEAM_PREFIX + name
}

/** Returns undefined for a consumer of the platform. */
export function shownName(stored: string): string | undefined {
  return stored.startsWith(TEAM_PREFIX) ? stored.slice(TEAM_PREFIX.length) : undefined
}

/** Returns the settings that NATS gets. Errors: Refusal. */
export function storedSettings(consumer: string, given: Json): Json {
  const { name = consumer, durable_name: durable, ...others } = readFields(given, SETTINGS)
  if (name !== consumer || (durable ?? consumer) !== consumer)
    throw new Refusal(400, 'the name of the consumer differs from the name in the subject')
  return { ...withinLimit(others), name: storedName(name), ...(durable && { durable_name: storedName(name) }) }
}

/** Lowers `max_ack_pending` instead of refusing it, because clients fill in large values by themselves. */
function withinLimit(settings: Json): Json {
  const { max_ack_pending: wanted = 0 } = withDefaults(settings) as ConsumerConfig
  const limit = ackPendingLimit(settings)
  return wanted === -1 || wanted > limit ? { ...settings, max_ack_pending: limit } : settings
}

/** For example, a wait of half a second allows 1,000 unacknowledged changes. */
function ackPendingLimit(settings: Json): number {
  const { ack_wait = ACK_DEFAULTS.ack_wait, backoff = [ack_wait] } = settings as ConsumerConfig
  return Math.min(MAX_ACK_PENDING, Math.floor((VISITS_PER_SECOND * Math.min(...backoff)) / 1e9))
}

function withDefaults(settings: Json): Json {
  const { ack_policy = 'none', backoff } = settings as ConsumerConfig
  return {
    ...DEFAULTS,
    ...(ack_policy !== 'none' && ACK_DEFAULTS),
    ...settings,
    ...(backoff && { ack_wait: backoff[0] }),
  }
}

function ownMetadata(metadata: unknown): Json {
  const entries = Object.entries(metadata ?? {})
  return Object.fromEntries(entries.filter(([key]) => !key.startsWith('_nats.') && key !== SETTINGS_HASH))
}

/**
 * Whether the consumer already has these settings. An application creates its consumer at every start, and that then
 * needs no change on NATS. As on NATS, defaults are applied first, and the pause of an existing consumer is left alone.
 */
export function hasSettings(info: Json, settings: Json): boolean {
  const comparable = ({ pause_until: _, max_bytes: __, metadata, opt_start_time: time, ...others }: Json) => ({
    ...withDefaults(withinLimit(Object.fromEntries(Object.entries(others).filter(([, value]) => value)))),
    metadata: ownMetadata(metadata),
    // A Date has only milliseconds, so the further digits are compared as text.
    time: typeof time === 'string' && [Date.parse(time), /\.\d{3}(\d*[1-9])/.exec(time)?.[1]],
  })
  return isObject(info.config) && isDeepStrictEqual(comparable(info.config), comparable(settings))
}

/** Neither an update nor the end of a pause may take a consumer past its gap. Errors: Refusal. */
export function checkNoGap({ config }: Json): void {
  if (hasGap(config as Json | undefined)) throw gapRefusal()
}

export function gapRefusal(): Refusal {
  return new Refusal(
    400,
    'this consumer has missed changes, which were removed by age or size before it had acknowledged them; ' +
      'delete it, create it again, and then read the table to catch up',
  )
}

/** Returns the place at which a new consumer continues its program's earlier reading, if it needs every change. */
export function resumedAt(settings: Json): number | undefined {
  const { opt_start_seq: place = 0 } = settings as { opt_start_seq?: number }
  // Nobody knows whether a filter selects a change that is gone.
  const isFiltered = [settings.filter_subject ?? settings.filter_subjects ?? '>']
    .flat()
    .every(each => !/[*>]$/.test(`${each}`))
  // Clients ask for the place 1 to get whatever there is.
  return place > 1 && !isFiltered && !skipsGaps(settings) ? place : undefined
}

/** Also checks that a shorter wait suits the changes that are already unacknowledged. Errors: Refusal. */
export function checkUpdate(info: Json, settings: Json): void {
  if (!info.config) throw new Refusal(503, 'the consumer is unavailable')
  const { num_ack_pending: pending, config } = info as ConsumerInfo
  checkNoGap(info)
  const limit = ackPendingLimit(settings)
  if (pending > limit && limit < ackPendingLimit(config))
    throw new Refusal(
      400,
      `the consumer has ${pending} unacknowledged changes, but this ack_wait or backoff allows ${limit}; ` +
        'acknowledge them first, or choose a longer wait',
    )
}

export function awaitsAcknowledgements(info: Json): boolean {
  const { num_ack_pending: pending, config } = info as Partial<ConsumerInfo>
  return pending !== undefined && pending >= (config?.max_ack_pending ?? Number.POSITIVE_INFINITY)
}

/** Turns NATS's description of a team's consumer into the client's, which does not name the servers of NATS. */
export function shownInfo({ cluster: _, ...info }: Json): Json {
  if (typeof info.name !== 'string' || !isObject(info.config)) return info
  const name = shownName(info.name)
  const { [SETTINGS_HASH]: __, ...metadata } = (info.config.metadata ?? {}) as Json
  // A client that edits the consumer would send the mark of a gap back.
  const { max_bytes: ___, ...config } = info.config
  return { ...info, name, config: { ...config, name, durable_name: config.durable_name && name, metadata } }
}

/**
 * Returns the client's form of the subject that acknowledges a message, and the message's place in its stream. NATS
 * accepts this short form also where it sends the long one, which begins with a domain and an account.
 */
export function shownAck(subject: string): { subject: string; place: number; isRepeated: boolean } {
  const tokens = subject.split('.')
  const [stream, stored = '', ...numbers] = tokens.length === 9 ? tokens.slice(2) : tokens.slice(4, 11)
  const shown = ['$JS.ACK', stream, shownName(stored), ...numbers].join('.')
  return { subject: shown, place: Number(numbers[1]), isRepeated: numbers[0] !== '1' }
}
