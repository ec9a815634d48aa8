/** Reads JetStream streams with an independent client. */
import { type JetStreamManager, jetstreamManager, type StoredMsg } from '@nats-io/jetstream'
import { connect, type NatsConnection } from '@nats-io/transport-node'
import { waitForSuccess } from '../../scripts/harness/wait.ts'

export type StoredMessage = {
  subject: string
  id: string
  event: string
  number: string
  time: number
  text: string
  images: string
}

const NO_RESPONDERS = 503

export class NatsReader {
  readonly nats: NatsConnection

  static async connect(servers: string[]): Promise<NatsReader> {
    return new NatsReader(await connect({ servers, maxReconnectAttempts: -1, waitOnFirstConnect: true }))
  }

  private constructor(nats: NatsConnection) {
    this.nats = nats
  }

  /** Names of the streams. */
  async streams(): Promise<string[]> {
    const names: string[] = []
    const manager = await jetstreamManager(this.nats)
    for await (const name of manager.streams.names()) names.push(name)
    return names
  }

  /** All messages of the stream, the oldest first. */
  async all(stream: string): Promise<StoredMessage[]> {
    const manager = await jetstreamManager(this.nats, { timeout: 10_000 })
    const { state } = await manager.streams.info(stream)
    const messages: StoredMessage[] = []
    for (let seq = state.first_seq; seq <= state.last_seq && state.messages > 0; ) {
      const batch = await this.#batch(manager, stream, seq)
      if (batch.length === 0) throw new Error(`nothing at ${seq}`)
      messages.push(...batch.map(messageOf))
      seq = batch.at(-1)!.seq + 1
    }
    return messages
  }

  /** Retries, because a new stream may not have a leader yet. */
  async #batch(manager: JetStreamManager, stream: string, seq: number): Promise<StoredMsg[]> {
    const read = async () => {
      const messages: StoredMsg[] = []
      for await (const message of await manager.direct.getBatch(stream, { seq, batch: 500 })) messages.push(message)
      return messages
    }
    const retries = (error: unknown) => (error as { code?: number }).code === NO_RESPONDERS
    return waitForSuccess(`${stream} has a leader`, read, { limitMs: 10_000, pauseMs: 100, retries })
  }

  close(): Promise<void> {
    return this.nats.close()
  }
}

function messageOf({ subject, header, data }: StoredMsg): StoredMessage {
  const [id, event, number, time, images] = [
    'Nats-Msg-Id',
    'Tavola-Event-Name',
    'Tavola-Sequence-Number',
    'Tavola-Time',
    'Tavola-Images',
  ].map(name => header.get(name))
  const text = new TextDecoder().decode(data)
  return { subject, id: id!, event: event!, number: number!, time: Number(time), text, images: images! }
}
