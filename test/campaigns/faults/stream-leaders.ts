/** Moves the leaders of JetStream's streams. */
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type NatsConnection } from '@nats-io/transport-node'

const ASK_TRIES = 10
const LEAD_TRIES = 30

/** Makes the server lead as many streams as possible, and returns their number. */
export async function leadStreams(servers: string[], name: string): Promise<number> {
  const connection = await connect({ servers })
  try {
    const streams = await streamsAt(connection)
    const led = await Promise.all(streams.map(stream => leadOne(connection, stream, name)))
    return led.filter(Boolean).length
  } finally {
    await connection.close()
  }
}

/** Lists the streams. It retries because the servers may be electing a leader. */
async function streamsAt(connection: NatsConnection, tries = ASK_TRIES): Promise<string[]> {
  try {
    return (await asked<{ streams: string[] | null }>(connection, 'STREAM.NAMES')).streams ?? []
  } catch (error) {
    if (tries === 1) throw error
    await sleep(200)
    return streamsAt(connection, tries - 1)
  }
}

async function leadOne(connection: NatsConnection, stream: string, name: string): Promise<boolean> {
  for (let tries = 0; tries < LEAD_TRIES; tries++) {
    try {
      const { cluster } = await asked<{ cluster: { leader?: string } }>(connection, `STREAM.INFO.${stream}`)
      if (cluster.leader === name) return true
      await asked(connection, `STREAM.LEADER.STEPDOWN.${stream}`, { placement: { preferred: name } })
    } catch {
      // There is no leader just now.
    }
    await sleep(200)
  }
  return false
}

async function asked<T>(connection: NatsConnection, what: string, question: object = {}): Promise<T> {
  const answer = (await connection.request(`$JS.API.${what}`, JSON.stringify(question), { timeout: 2000 })).json()
  const { error } = answer as { error?: { description: string } }
  if (error) throw new Error(error.description)
  return answer as T
}
