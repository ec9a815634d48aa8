/** Loads the NATS client only if changes are published. */

import type { Common } from '../../gateway/service.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'
import type { PreparePublishing, PublishOptions } from './publishers.ts'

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
