/** Lists the streams of an account with their sizes and servers. */
import type { ClusterInfo, StreamInfo } from '@nats-io/jetstream'
import type { NatsConnection } from '@nats-io/transport-node'

export type ListedStream = {
  stream: string
  /** The first of its subjects. */
  subject: string
  fileBytes: number
  /** The tags of its placement. */
  tags: string[]
  /** During a move, these include the old and the new servers. */
  servers: string[]
  isMoving: boolean
  /** Whether it has a leader, which hears from all replicas. */
  isHealthy: boolean
}

/** `missing` names the streams that have not answered. */
export type ListedStreams = { streams: ListedStream[]; missing: string[] }

type Page = { total: number; limit: number; streams: StreamInfo[] | null; missing?: string[] }
type Group = ClusterInfo & { desired?: { replicas?: { name: string }[] } }

/** NATS waits four seconds for a stream without a leader. */
const TIMEOUT_MS = 6000
/** Leaders send a heartbeat every second. NATS reports the time since the last answer in nanoseconds. */
const SILENT_NS = 3e9

/** Errors: those of NATS. */
export async function listStreams(nats: NatsConnection): Promise<ListedStreams> {
  const listed: ListedStreams = { streams: [], missing: [] }
  for (let offset = 0, total = 1; offset < total; ) {
    const page = await askJetStream<Page>(nats, 'STREAM.LIST', JSON.stringify({ offset }))
    listed.streams.push(...(page.streams ?? []).map(listedStream))
    listed.missing.push(...(page.missing ?? []))
    total = page.total
    offset += page.limit
  }
  return listed
}

/** Errors: those of NATS. */
export async function askJetStream<T>(nats: NatsConnection, subject: string, body = ''): Promise<T> {
  const reply = await nats.request(`$JS.API.${subject}`, body, { timeout: TIMEOUT_MS })
  const answer = reply.json<T & { error?: { description: string } }>()
  if (answer.error) throw new Error(answer.error.description)
  return answer
}

function listedStream({ config, state, cluster }: StreamInfo): ListedStream {
  const { leader, replicas = [], desired }: Group = cluster ?? {}
  const others = [...replicas, ...(desired?.replicas ?? [])].map(({ name }) => name)
  // A server that runs alone may have no name here.
  const servers = [...new Set(leader || others.length === 0 ? [leader ?? '', ...others] : others)].sort()
  return {
    stream: config.name,
    subject: config.subjects?.[0] ?? '',
    fileBytes: config.storage === 'file' ? state.bytes : 0,
    tags: config.placement?.tags ?? [],
    servers,
    isMoving: desired !== undefined || servers.length > config.num_replicas,
    isHealthy:
      Boolean(leader) &&
      servers.length >= config.num_replicas &&
      replicas.every(({ offline, active, current }) => !offline && (current || active > 0) && active < SILENT_NS),
  }
}
