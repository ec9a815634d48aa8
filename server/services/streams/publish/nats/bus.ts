/** The change bus on JetStream 2.12.3 or newer. Appends are atomic batches that name the subject's last sequence. */
import {
  DiscardPolicy,
  type JetStreamManager,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
} from '@nats-io/jetstream'
import { nuid } from '@nats-io/transport-node'
import type { NatsLink } from '../../../../ports/nats/link.ts'
import type { BusMessage, ChangeBus, Channel, LastMessage, StreamSize } from '../bus.ts'
import { hasGap, TEAM_PREFIX } from '../gaps.ts'
import { headOf, line, written } from './head.ts'
import { firstPlace, markGaps, teamConsumers } from './removal.ts'

export type NatsBusOptions = {
  /** The number of replicas of each stream. */
  replicas: number
}

const REQUEST_TIMEOUT_MS = 5000
const NANOSECONDS = 1_000_000
/** This much of `max_payload` is reserved for headers. */
const HEADERS_BYTES = 2048
/** JetStream also rejects repeated message ids within this window. */
const DUPLICATES_MS = 120_000

export class NatsBus implements ChangeBus {
  readonly #link: NatsLink
  readonly #options: NatsBusOptions
  readonly #made = new Set<string>()
  #manager: JetStreamManager | undefined

  constructor(link: NatsLink, options: NatsBusOptions) {
    this.#link = link
    this.#options = options
  }

  get maxBytes(): number | undefined {
    const limit = this.#link.connection?.info?.max_payload
    return limit && limit - HEADERS_BYTES
  }

  async last(channel: Channel): Promise<LastMessage | undefined> {
    const manager = await this.#reach()
    if (!this.#made.has(channel.stream)) await this.#make(manager, channel)
    const message = await manager.streams.getMessage(channel.stream, { last_by_subj: channel.subject }).catch(error => {
      // The stream may have been deleted, so the next call creates it if necessary.
      this.#made.delete(channel.stream)
      throw error
    })
    return message ? { place: message.seq, id: message.header.get('Nats-Msg-Id') } : undefined
  }

  async since(stream: string): Promise<number | undefined> {
    const { state } = await (await this.#reach()).streams.info(stream)
    return state.messages > 0 && state.first_seq > 1 ? Date.parse(state.first_ts) : undefined
  }

  async append({ subject }: Channel, messages: BusMessage[], after: number): Promise<number> {
    const nats = this.#link.connection
    if (!nats) throw new Error('NATS has not been reached yet')
    const last = messages.length - 1
    const batch = line('Nats-Batch-Id', nuid.next())
    // All headers are encoded first, so that an invalid one cannot leave a partial batch.
    const heads = messages.map((message, i) => {
      const expected = i === 0 ? line('Nats-Expected-Last-Subject-Sequence', String(after)) : ''
      const commit = i === last ? line('Nats-Batch-Commit', '1') : ''
      return headOf(message) + batch + line('Nats-Batch-Sequence', String(i + 1)) + expected + commit
    })
    for (let i = 0; i < last; i++)
      nats.publish(subject, Buffer.from(messages[i]!.text), { headers: written(heads[i]!) })
    const options = { headers: written(heads[last]!), timeout: REQUEST_TIMEOUT_MS }
    const answer = await nats.request(subject, Buffer.from(messages[last]!.text), options)
    return placeOf(answer.string())
  }

  async sizes({ streams: prefix, subjects }: { streams: string; subjects: string }): Promise<StreamSize[]> {
    const { streams } = await this.#reach()
    const sizes: StreamSize[] = []
    for (const { config, state } of await Array.fromAsync(streams.list(subjects))) {
      if (!config.name.startsWith(prefix)) continue
      // With an age limit of its own, NATS would remove changes before their consumers are marked.
      if (config.max_age > 0) await streams.update(config.name, { max_age: 0 })
      const { messages, bytes, first_ts, first_seq, consumer_count } = state
      const oldestAt = messages > 0 ? Date.parse(first_ts) : undefined
      sizes.push({ stream: config.name, messages, bytes, oldestAt, mayHaveGaps: first_seq > 1 && consumer_count > 0 })
    }
    return sizes
  }

  /** Assumes messages of equal size. The next cleanup corrects the estimate. */
  async firstKept(stream: string, { bytes, ageMs }: { bytes: number; ageMs: number }): Promise<number | undefined> {
    const { streams } = await this.#reach()
    const { state, ts } = await streams.info(stream)
    if (state.messages === 0) return undefined
    const end = state.last_seq + 1
    const kept = Math.floor((end - state.first_seq) * Math.min(1, bytes / state.bytes))
    const since = Date.parse(ts!) - ageMs
    const start_time = new Date(since).toISOString()
    const recent = Date.parse(state.last_ts) < since ? end : await firstPlace(streams, stream, { start_time })
    // A message is missing only if another node has removed it meanwhile.
    const first = Math.max(end - Math.max(1, kept), Number.isFinite(recent) ? recent : 0)
    return first > state.first_seq ? first : undefined
  }

  async markGaps(stream: string, due: number, overdue: number): Promise<number> {
    return markGaps(await this.#reach(), stream, due, overdue)
  }

  async trim(stream: string, before: number): Promise<void> {
    if (before > 1) await (await this.#reach()).streams.purge(stream, { seq: before })
  }

  async gaps(stream: string): Promise<string[]> {
    const consumers = await teamConsumers(await this.#reach(), stream)
    return consumers.filter(({ config }) => hasGap(config)).map(({ name }) => name.slice(TEAM_PREFIX.length))
  }

  async remove(stream: string): Promise<void> {
    const { streams } = await this.#reach()
    this.#made.delete(stream)
    await streams.delete(stream).catch(error => {
      if ((error as Error).name !== 'StreamNotFoundError') throw error
    })
  }

  close(): Promise<void> {
    return this.#link.close()
  }

  async #reach(): Promise<JetStreamManager> {
    const options = { timeout: REQUEST_TIMEOUT_MS, checkAPI: false }
    this.#manager ??= await jetstreamManager(await this.#link.opened(), options)
    return this.#manager
  }

  async #make({ streams }: JetStreamManager, { stream, subjects }: Channel): Promise<void> {
    const wanted = {
      subjects: [subjects],
      num_replicas: this.#options.replicas,
      allow_atomic: true,
      allow_direct: true,
    }
    const found = await streams.info(stream).catch(error => {
      if (error.name !== 'StreamNotFoundError') throw error
      return undefined
    })
    const isFit = found?.config.allow_atomic
    // Other settings that an administrator has changed are kept.
    if (found && !isFit)
      await streams.update(stream, { ...found.config, ...wanted, num_replicas: found.config.num_replicas })
    else if (!found)
      await streams.add({
        ...wanted,
        name: stream,
        description: 'Changes of a Tavola table',
        storage: StorageType.File,
        retention: RetentionPolicy.Limits,
        discard: DiscardPolicy.Old,
        duplicate_window: DUPLICATES_MS * NANOSECONDS,
      })
    this.#made.add(stream)
  }
}

/** Returns the sequence from an acknowledgement, and throws for a refusal. */
function placeOf(answer: string): number {
  const { seq, error } = JSON.parse(answer) as { seq?: number; error?: { description: string } }
  if (error || !seq) throw new Error(error?.description ?? 'the answer names no sequence')
  return seq
}
