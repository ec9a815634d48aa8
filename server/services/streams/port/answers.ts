/** Answers the requests of the JetStream API that describe streams and manage consumers. */

import { poll } from '../../../base/async/retry.ts'
import type { Clock } from '../../../base/clock.ts'
import { accountChannels, channelOf } from '../publish/subjects.ts'
import type { Access, Grant } from './access.ts'
import type { Account } from './account.ts'
import {
  checkNoGap,
  checkUpdate,
  hasSettings,
  MAX_ACK_PENDING,
  resumedAt,
  shownInfo,
  shownName,
} from './core/consumers.ts'
import { Refusal } from './core/errors.ts'
import type { Json } from './core/fields.ts'
import type { ApiRequest } from './core/requests.ts'
import { overlap } from './core/subscriptions.ts'
import type { Stream } from './upstream.ts'

export type Client = { access: Access; account: Account; prefix: string; clock: Clock }

type Of<Kind> = Extract<ApiRequest, { kind: Kind }>
type StreamInfo = { config: { name: string }; state: { consumer_count: number } }

const PAGE = 256
const ENTRIES_PER_LOOKUP = 10
const MAX_WAITING_CREATIONS = 32
export const STREAM_NOT_FOUND = 10059
export const CONSUMER_NOT_FOUND = 10014
/** A storage node creates the NATS stream a moment after the table has become active. */
const NEW_STREAM = { pauseMs: 250, limitMs: 3000 }

/** Errors: Refusal, which is thrown at once for a request above the rate; MetadataUnavailable. */
export function answer(client: Client, request: ApiRequest): Promise<Json> {
  const { account } = client
  if (request.kind === 'AccountInfo') return Promise.resolve(accountInfo(account))
  return account.lookups.admit().then(() => answerAdmitted(client, request))
}

async function answerAdmitted(client: Client, request: Exclude<ApiRequest, { kind: 'AccountInfo' }>): Promise<Json> {
  const { access, account } = client
  if (request.kind === 'ListStreams') return listStreams(client, request)
  const grant = await access.freshGrant(request.stream, request.kind)
  switch (request.kind) {
    case 'StreamInfo':
      return streamInfo(client, grant, request)
    case 'ListConsumers':
      return listConsumers(account, grant, request)
    case 'ConsumerInfo':
      return shownInfo(await consumerInfo(client, grant, request.consumer))
    case 'CreateConsumer':
      return shownInfo(await createConsumer(client, grant, request))
    case 'PauseConsumer':
      await account.consumerChanges.admit()
      checkNoGap(await consumerInfo(client, grant, request.consumer))
      return account.upstream.askConsumer('PAUSE', grant, request.consumer, { pause_until: request.until })
    case 'DeleteConsumer':
      await account.consumerChanges.admit()
      return account.upstream.askConsumer('DELETE', grant, request.consumer)
  }
}

export function errorCodeOf({ error }: Json): number | undefined {
  return (error as { err_code?: number } | undefined)?.err_code
}

/** The answer is made up here, because NATS's own answer would show the usage of all accounts. */
function accountInfo({ quotas }: Account): Json {
  return {
    type: typeOf('account_info'),
    ...{ memory: 0, storage: 0, streams: 0, consumers: 0, api: { level: 1, total: 0, errors: 0 } },
    // The Python client requires all of these.
    limits: {
      ...{ max_consumers: quotas.consumers, max_ack_pending: MAX_ACK_PENDING, max_memory: 0, max_storage: 0 },
      ...{ max_streams: 0, memory_max_stream_bytes: 0, storage_max_stream_bytes: 0, max_bytes_required: false },
    },
  }
}

async function listStreams({ access, account, prefix }: Client, request: Of<'ListStreams'>): Promise<Json> {
  const filter = (request.subject ?? '>').split('.')
  const names = access
    .readableTables()
    .map(name => channelOf(prefix, { name, account: account.id }, '*'))
    .filter(({ subjects }) => overlap(filter, subjects.split('.')))
    .map(({ stream }) => stream)
  if (!request.withDetails) return page('stream_names', 'streams', names, request.offset)
  const readable = new Set(names)
  const infos = (await accountStreams(account, prefix)).infos.filter(({ config }) => readable.has(config.name))
  return page('stream_list', 'streams', infos.map(shownStream), request.offset)
}

async function streamInfo(client: Client, grant: Grant, { subjects, offset }: Of<'StreamInfo'>): Promise<Json> {
  const ask = () => client.account.upstream.askStream('STREAM.INFO', grant, { subjects_filter: subjects, offset })
  return shownStream(await whenCreated(client, grant, ask))
}

/**
 * Returns a stream's description for a client. It does not name the servers of NATS, and does not offer the direct
 * reads that the port refuses.
 */
function shownStream({ cluster: _, ...info }: Json): Json {
  return info.config ? { ...info, config: { ...info.config, allow_direct: false, placement: undefined } } : info
}

async function listConsumers(account: Account, grant: Grant, request: Of<'ListConsumers'>): Promise<Json> {
  if (!request.withDetails) return page('consumer_names', 'consumers', await namesIn(account, grant), request.offset)
  const ask = (offset: number) => account.upstream.askStream('CONSUMER.LIST', grant, { offset })
  const { entries, missing } = await allPages<{ name: string }>(account, 'consumers', ask)
  const own = entries.filter(({ name }) => shownName(name) !== undefined).map(shownInfo)
  return { ...page('consumer_list', 'consumers', own, request.offset), missing: ownNames(missing) }
}

function consumerInfo(client: Client, grant: Grant, consumer: string): Promise<Json> {
  return whenCreated(client, grant, () => client.account.upstream.askConsumer('INFO', grant, consumer))
}

async function createConsumer(client: Client, grant: Grant, request: Of<'CreateConsumer'>): Promise<Json> {
  const { account, prefix } = client
  const { consumer, settings, action } = request
  const present = await consumerInfo(client, grant, consumer)
  const isNew = errorCodeOf(present) === CONSUMER_NOT_FOUND
  if ((present.error && !isNew) || hasSettings(present, settings)) return present
  if (isNew) await checkStart(account, grant, resumedAt(settings))
  await account.consumerChanges.admit()
  if (account.oneCreation.pendingCount >= MAX_WAITING_CREATIONS)
    throw new Refusal(429, 'too many consumers of the account are being created')
  return account.oneCreation(async () => {
    if (isNew) await checkRoom(account, prefix)
    // The consumer is read again, because it may have been marked while the request waited.
    else if (action !== 'create') checkUpdate(await consumerInfo(client, grant, consumer), settings)
    const body = { stream_name: grant.stream, config: settings, action }
    return account.upstream.askConsumer('CREATE', grant, consumer, body)
  })
}

/** NATS would begin at the oldest change instead of one that is gone. Errors: Refusal. */
async function checkStart(account: Account, grant: Grant, place: number | undefined): Promise<void> {
  if (place === undefined) return
  const { state, error } = await account.upstream.askStream('STREAM.INFO', grant, {})
  if (error) throw new Refusal(503, 'the stream is unavailable')
  const { first_seq: first } = state as { first_seq: number }
  if (place < first)
    throw new Refusal(
      400,
      `the changes before ${first} were removed by age or size, so a consumer cannot start at ${place}; ` +
        'create it without opt_start_seq, and then read the table to catch up',
    )
}

/**
 * Checks the account's quota of consumers. They are limited because each is a Raft group on the servers of NATS.
 * Errors: Refusal.
 */
async function checkRoom(account: Account, prefix: string): Promise<void> {
  const { consumers: limit } = account.quotas
  const { infos, missing } = await accountStreams(account, prefix)
  const atMost = infos.reduce((sum, { state }) => sum + state.consumer_count, 0)
  if (atMost < limit && missing.length === 0) return
  let count = 0
  const used = infos.filter(({ state }) => state.consumer_count > 0).map(({ config }) => config.name)
  for (const stream of [...used, ...missing]) count += (await namesIn(account, { stream })).length
  if (count >= limit) throw new Refusal(429, `the account has its maximum of ${limit} consumers`)
}

async function accountStreams(account: Account, prefix: string): Promise<{ infos: StreamInfo[]; missing: string[] }> {
  const { streams, subjects } = accountChannels(prefix, account.id)
  const ask = (offset: number) => account.upstream.listStreams(subjects, offset)
  const { entries, missing } = await allPages<StreamInfo>(account, 'streams', ask)
  // The stream of another program can overlap the account's subjects.
  const isOwn = (name: string) => name.startsWith(streams)
  return { infos: entries.filter(({ config }) => isOwn(config.name)), missing: missing.filter(isOwn) }
}

async function namesIn(account: Account, stream: Stream): Promise<string[]> {
  const ask = (offset: number) => account.upstream.askStream('CONSUMER.NAMES', stream, { offset })
  return ownNames((await allPages<string>(account, 'consumers', ask)).entries)
}

function ownNames(stored: string[]): string[] {
  return stored.flatMap(name => shownName(name) ?? [])
}

/** `missing` names the entries whose leaders did not answer. NATS asks each leader, so the entries are charged. */
async function allPages<T>(account: Account, member: string, ask: (offset: number) => Promise<Json>) {
  const [entries, missing] = [[] as T[], [] as string[]]
  for (let offset = 0, total = 1; offset < total; ) {
    const part = (await ask(offset)) as Json & { total: number; limit: number; error?: { description: string } }
    if (part.error) throw new Refusal(errorCodeOf(part) === STREAM_NOT_FOUND ? 404 : 503, part.error.description)
    const listed = (part[member] ?? []) as T[]
    account.lookups.charge(1 + listed.length / ENTRIES_PER_LOOKUP)
    entries.push(...listed)
    missing.push(...((part.missing ?? []) as string[]))
    offset += part.limit
    total = part.total
  }
  return { entries, missing }
}

async function whenCreated({ clock, account }: Client, grant: Grant, ask: () => Promise<Json>): Promise<Json> {
  let last: Json = {}
  const isComing = grant.streams.some(({ endedAt }) => endedAt === undefined)
  await poll(clock, NEW_STREAM, async () => {
    if (last.error) account.lookups.charge(1)
    last = await ask()
    return !isComing || errorCodeOf(last) !== STREAM_NOT_FOUND
  })
  return last
}

function page(type: string, member: string, all: unknown[], offset: number): Json {
  return { type: typeOf(type), total: all.length, offset, limit: PAGE, [member]: all.slice(offset, offset + PAGE) }
}

function typeOf(name: string): string {
  return `io.nats.jetstream.api.v1.${name}_response`
}
