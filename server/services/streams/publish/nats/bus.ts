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
import { headOf, line, written } from './head.ts'

export type NatsBusOptions = {
  /** The number of replicas of each stream. */
  replicas: number
  retentionMs: number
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
    for await (const { config, state } of streams.list(subjects))
      if (config.name.startsWith(prefix))
        sizes.push({ stream: config.name, messages: state.messages, bytes: state.bytes })
    return sizes
  }

  /** Assumes messages of equal size. The next cleanup corrects the estimate. */
  async trim(stream: string, bytes: number): Promise<void> {
    const { streams } = await this.#reach()
    const { state } = await streams.info(stream)
    if (state.bytes <= bytes) return
    const kept = Math.floor((state.last_seq - state.first_seq + 1) * (bytes / state.bytes))
    await streams.purge(stream, { seq: state.last_seq + 1 - Math.max(1, kept) })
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
    const { replicas, retentionMs } = this.#options
    const wanted = {
      subjects: [subjects],
      num_replicas: replicas,
      max_age: retentionMs * NANOSECONDS,
      allow_atomic: true,
      allow_direct: true,
    }
    const found = await streams.info(stream).catch(error => {
      if (error.name !== 'StreamNotFoundError') throw error
      return undefined
    })
    const isFit = found?.config.allow_atomic && found.config.max_age === wanted.max_age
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
        duplicate_window: Math.min(DUPLICATES_MS, retentionMs) * NANOSECONDS,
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
