/**
 * Finds out which NATS servers exchange messages. It connects to each, and sends its name to the others. A message
 * crosses at most one route, so it arrives only if the route between the two servers works.
 */
import { type ConnectionOptions, connect, createInbox, type NatsConnection } from '@nats-io/transport-node'
import { withTimeout } from '../../../../base/async/timeout.ts'
import { sleep, systemClock } from '../../../../base/clock.ts'

/** `address` is a `host:port`, and `hears` names the other servers whose messages arrive. */
export type SurveyedServer = { name: string; address: string; hears: string[] }

/**
 * A route is broken if this many greetings are lost. Unlike a duration, a count is not distorted if this process is
 * suspended.
 */
const GREETINGS = 8
const PAUSE_MS = 100
const ANSWER_MS = 1000
/** The handshakes of TCP, NATS and TLS take this many round trips. */
const CONNECT_TRIPS = 5

/** Returns the servers that this process can reach. Errors: a server has stopped answering during the survey. */
export async function surveyRoutes(
  urls: string[],
  options: ConnectionOptions,
  roundTripMs: number,
): Promise<SurveyedServer[]> {
  const timeout = ANSWER_MS + CONNECT_TRIPS * roundTripMs
  const own = { ...options, timeout, reconnect: false, ignoreClusterUpdates: true, noAsyncTraces: true }
  const results = await Promise.allSettled(urls.map(url => connect({ ...own, servers: [url] })))
  const opened = results.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
  try {
    // Several URLs may lead to one server.
    return await greet(new Map(opened.map(nats => [nats.info!.server_name, nats])), timeout)
  } finally {
    await Promise.all(opened.map(nats => nats.close()))
  }
}

async function greet(connections: Map<string, NatsConnection>, timeoutMs: number): Promise<SurveyedServer[]> {
  const subject = createInbox()
  const servers = [...connections].map(([name, nats]) => {
    const heard = new Set([name])
    nats.subscribe(subject, { callback: (error, message) => void (error || heard.add(message.string())) })
    return { name, nats, heard, address: nats.getServer() }
  })
  for (let i = 0; i < GREETINGS && servers.some(({ heard }) => heard.size < servers.length); i++) {
    for (const { name, nats } of servers) nats.publish(subject, name)
    // A server that stalls must not be taken for one whose routes are broken.
    await withTimeout(systemClock, timeoutMs, Promise.all(servers.map(({ nats }) => nats.flush())))
    await sleep(systemClock, PAUSE_MS)
  }
  return servers.map(({ name, address, heard }) => ({ name, address, hears: [...heard].filter(each => each !== name) }))
}
