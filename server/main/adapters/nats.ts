/** Loads the NATS client only if changes are published. */
import type { Common } from '../../gateway/service.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'
import type { PreparePublishing } from './publishers.ts'

export type PublishOptions = NatsPlace & {
  /** The prefix of streams and subjects. */
  prefix: string
  /** The number of replicas of each JetStream stream. */
  replicas: number
  /** NATS keeps changes this long. Partitions keep unpublished changes for `limitHours`. */
  retentionHours: number
  /** The size limit for the published changes of all tables together. */
  retentionMb?: number
  limitHours: number
}

export async function toNats(
  base: Common,
  options: PublishOptions | undefined,
): Promise<PreparePublishing | undefined> {
  return options && (await import('./publishers.ts')).publisherTo(base, options)
}

/** TLS is used only with `tls:` URLs. `files` has the paths of PEM files. */
export function natsTls(
  servers: string[],
  files: { ca: string; certificate: string; key: string } | undefined,
): Pick<NatsPlace, 'tls'> {
  if (!files || !servers.some(url => url.startsWith('tls:'))) return {}
  return { tls: { caFile: files.ca, certFile: files.certificate, keyFile: files.key } }
}
