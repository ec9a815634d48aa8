/** `tavola remove-nats` drains NATS servers and removes them from JetStream. */
import { readFile } from 'node:fs/promises'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import { removeServers } from '../../ports/log/jetstream/sets/removal.ts'
import { LogUnavailable } from '../../ports/log/log.ts'
import { natsTls } from '../adapters/nats.ts'
import type { RemoveNatsConfig } from './admin-commands.ts'

/** Errors: FatalError, also if a name is not that of a member. */
export async function removeNats(config: RemoveNatsConfig): Promise<void> {
  const { names } = config
  const options = await removalOptionsOf(config)
  const removed = await removeServers(names, { ...options, clock: systemClock, say: console.log }).catch(error => {
    throw error instanceof LogUnavailable ? new FatalError(`${error.message}. Check --nats.`) : error
  })
  for (const name of removed) console.log(`${name} is removed, and may be stopped.`)
  const unknown = names.filter(name => !removed.includes(name))
  if (unknown.length > 0)
    throw new FatalError(
      `JetStream has no member called ${unknown.join(' or ')}. The name is wrong, or the server was already removed.`,
    )
}

/** Errors: FatalError. */
export async function removalOptionsOf(config: RemoveNatsConfig) {
  const { nats: servers, prefix, tls, roundTripMs, natsStoreMb } = config
  const limitBytes = natsStoreMb && natsStoreMb * 1024 ** 2
  return { servers, ...natsTls(servers, tls), prefix, roundTripMs, limitBytes, remover: await removerOf(config) }
}

async function removerOf(config: RemoveNatsConfig) {
  const { nats, tls, removerPasswordFile, removerCert: certificate, removerKey: key } = config
  const own = tls && certificate && key ? natsTls(nats, { ca: tls.ca, certificate, key }) : {}
  if ((certificate || key) && !own.tls)
    throw new FatalError('--remover-cert and --remover-key need each other, --tls-ca, and tls:// URLs in --nats.')
  if (!removerPasswordFile) return own
  const text = await readFile(removerPasswordFile, 'utf8').catch((error: Error) => {
    throw new FatalError(`--remover-password-file cannot be read: ${error.message}.`)
  })
  return { ...own, password: text.replace(/\r?\n$/, '') }
}
