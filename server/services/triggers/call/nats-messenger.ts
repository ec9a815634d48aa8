/** Sends NATS requests, which a service or a JetStream stream answers. */
import { headers } from '@nats-io/transport-node'
import type { NatsLink } from '../../../ports/nats/link.ts'

export class NatsMessenger {
  readonly #link: NatsLink

  constructor(link: NatsLink) {
    this.#link = link
  }

  /** An error named TimeoutError means that a subscriber exists but did not answer. */
  async ask(subject: string, body: string, fields: Record<string, string>, timeout: number): Promise<string> {
    const nats = this.#link.connection
    // While disconnected, the client would buffer the request and report a timeout, which would cost a retry.
    if (!nats || !this.#link.isUp) throw new Error('NATS cannot be reached')
    const header = headers()
    for (const [name, value] of Object.entries(fields)) header.set(name, value)
    return (await nats.request(subject, body, { headers: header, timeout })).string()
  }
}
