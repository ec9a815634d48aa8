/**
 * Asks the monitoring port of each NATS server about JetStream's membership and its zone. An ordinary client sees
 * neither, and streams may keep working while the servers form two clusters.
 */
import { sleep, systemClock } from '../../base/clock.ts'
import { readPem } from '../../base/files/text-file.ts'
import { type Logger, silent } from '../../base/logger.ts'
import { getText } from '../../base/network/get-text.ts'
import { addressOf, type MemberCount } from '../../base/network/quorum.ts'
import type { NatsPlace } from './link.ts'

/** The servers learn of a new member at slightly different times, so a difference must last this long. */
const CONFIRM_MS = 500

const MAX_ANSWER_MEGABYTES = 16
const ZONE_TAG = 'az:'

/** The part of the answer to `/jsz` that is used. A single server has no `meta_cluster`. */
type Jsz = {
  server_id: string
  disabled?: boolean
  meta_cluster?: { cluster_size: number; leader?: string; replicas?: { name: string }[] }
}
type Varz = { server_id: string; tags?: string[] }
type View = Jsz & { url: string }

export type Membership = {
  /** The members that run without JetStream. */
  stopped: string[]
  disagreement?: MemberCount[]
}

export class NatsMonitors {
  readonly #urls: string[]
  readonly #timeoutMs: number
  readonly #logger: Logger
  readonly #tls: NatsPlace['tls']
  readonly #failing = new Set<string>()
  /** The latest answer from each URL. A server has a new ID after each start. */
  readonly #settings = new Map<string, Varz>()

  /** `tls` is that of the connections to NATS, and applies to https URLs. */
  constructor(urls: string[], timeoutMs: number, logger: Logger = silent, tls?: NatsPlace['tls']) {
    this.#tls = tls
    this.#urls = urls
    this.#timeoutMs = timeoutMs
    this.#logger = logger
  }

  /** The zones of all servers that have ever answered, so that an outage hides none. */
  get zones(): string[] {
    const tags = [...this.#settings.values()].flatMap(({ tags = [] }) => tags)
    const zones = tags.filter(tag => tag.startsWith(ZONE_TAG)).map(tag => tag.slice(ZONE_TAG.length))
    return [...new Set(zones)].filter(zone => zone !== '').sort()
  }

  /** Returns the view of each server that answers. */
  async read(): Promise<View[]> {
    const views = await this.#askAll(this.#urls)
    if (!disagree(views)) return views
    await sleep(systemClock, CONFIRM_MS)
    return this.#askAll(views.map(({ url }) => url))
  }

  async #askAll(urls: string[]): Promise<View[]> {
    const asking = urls.map(async url => {
      const views: View[] = []
      try {
        const view = await ask<Jsz>(url, 'jsz', this.#timeoutMs, this.#tls)
        views.push({ ...view, url })
        if (this.#settings.get(url)?.server_id !== view.server_id) {
          const { server_id, tags } = await ask<Varz>(url, 'varz', this.#timeoutMs, this.#tls)
          this.#settings.set(url, { server_id, tags })
        }
        this.#failing.delete(url)
      } catch (err) {
        if (!this.#failing.has(url))
          this.#logger.warn({ err, address: addressOf(url) }, 'a server of --nats-monitors does not answer')
        this.#failing.add(url)
      }
      return views
    })
    // Several URLs may lead to one server.
    return [...new Map((await Promise.all(asking)).flat().map(view => [view.server_id, view])).values()]
  }
}

/** `names` has the names of the servers by their IDs. */
export function membershipOf(views: View[], names: Map<string, string>): Membership {
  const nameOf = ({ server_id, url }: View) => names.get(server_id) ?? addressOf(url)
  const clustered = views.filter(view => view.meta_cluster)
  const isMember = (name: string) =>
    clustered.some(
      ({ meta_cluster: meta }) => meta!.leader === name || meta!.replicas?.some(peer => peer.name === name),
    )
  // A removed server runs without JetStream too.
  const disabled = views.filter(view => view.disabled).map(nameOf)
  const stopped = clustered.length > 0 ? disabled.filter(isMember) : disabled
  if (!disagree(views)) return { stopped }
  const bySize = Map.groupBy(clustered, view => view.meta_cluster!.cluster_size)
  return { stopped, disagreement: [...bySize].map(([count, group]) => ({ count, names: group.map(nameOf) })) }
}

/**
 * Tells whether the servers form several clusters. They then report different sizes or, if the clusters are equally
 * large, a size below the number of servers. Different leaders alone prove nothing, because a leader that is cut off
 * takes seconds to notice.
 */
function disagree(views: View[]): boolean {
  const sizes = views.flatMap(view => view.meta_cluster?.cluster_size ?? [])
  return sizes.some(size => size !== sizes[0] || size < sizes.length)
}

async function ask<T extends Jsz | Varz>(
  url: string,
  page: string,
  timeoutMs: number,
  tls: NatsPlace['tls'],
): Promise<T> {
  const pems = url.startsWith('https:') && tls && (await pemsOf(tls))
  const options = { ...pems, timeoutMs, maxMegabytes: MAX_ANSWER_MEGABYTES }
  const answer: T = JSON.parse(await getText(`${url.replace(/\/$/, '')}/${page}`, options))
  if (!answer.server_id) throw new Error('it is not the monitoring port of a NATS server')
  return answer
}

/** The files are read for each request, so they can be renewed. The system's authorities stay trusted. */
async function pemsOf({ caFile, certFile, keyFile }: NonNullable<NatsPlace['tls']>) {
  const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map(path => path && readPem(path)))
  return { ca: [...process.getBuiltinModule('node:tls').getCACertificates(), ca!], cert, key }
}
