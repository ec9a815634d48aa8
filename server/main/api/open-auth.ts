/** Assembles access control, STS and the destinations of the audit log. */
import { appendFile } from 'node:fs/promises'
import { FatalError } from '../../base/fatal-error.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import { withTimeout } from '../../base/timeout.ts'
import { AccessControl, type AuthMode } from '../../gateway/access/access-control.ts'
import { AuditLog, type AuditSink, recipientsOf } from '../../gateway/access/audit/audit-log.ts'
import { BufferedSink, type Deliver } from '../../gateway/access/audit/buffered-sink.ts'
import { RecentEntries } from '../../gateway/access/audit/recent-entries.ts'
import { Guard } from '../../gateway/permissions/checker.ts'
import { parseNetwork } from '../../gateway/policy/network.ts'
import { Gate } from '../../gateway/request-auth.ts'
import { Sts, type VerifyWebIdentity } from '../../services/sts/sts.ts'
import type { WebIdentityVerifier } from '../../services/sts/web-identity.ts'
import type { Common } from '../common.ts'
import type { AccessServices, AccessSettings } from './access.ts'

const FLUSH_TIMEOUT_MS = 3000

/** Errors: FatalError. */
export async function openGate(
  base: Common,
  settings: AccessSettings & { auth: AuthMode },
  services: AccessServices,
  shutdown: Shutdown,
): Promise<Gate> {
  const { auth: mode, credentials: credentialsFile, auditLog, auditEvents = 'all' } = settings
  const { region } = base.realm
  const recentEntries = new RecentEntries(base)
  const sinks: AuditSink[] = mode === 'open' ? [] : [recentEntries]
  if (auditLog) sinks.push(new BufferedSink(base, auditEvents, await toFile(auditLog, services)))
  if (settings.auditNats) sinks.push(new BufferedSink(base, auditEvents, await toNats(base, settings, shutdown)))
  const audit = new AuditLog(sinks)
  shutdown.add(() =>
    withTimeout(base.clock, FLUSH_TIMEOUT_MS, audit.close()).catch(() =>
      base.logger.warn({}, 'The last entries of the audit log could not be written before the shutdown'),
    ),
  )
  const access = await shutdown.start(new AccessControl(base, { mode, region, credentialsFile }, audit))
  return new Gate({
    access,
    guard: new Guard(access, { ...services, region, bucketOwners: new Map(settings.bucketOwners) }),
    sts: new Sts(access, webIdentities(base, settings)),
    recentEntries,
    metadata: base.metadata,
    trustedProxies: (settings.trustedProxies ?? []).map(text => parseNetwork(text)!),
    requiresTls: settings.httpsClientCa !== undefined,
  })
}

function webIdentities(base: Common, settings: AccessSettings): VerifyWebIdentity {
  const { oidcUrl: url, oidcCa: caFile, oidcTokenFile: tokenFile, oidcAudience: audience = 'tavola' } = settings
  let verifier: WebIdentityVerifier | undefined
  return async token => {
    const { WebIdentityVerifier } = await import('../../services/sts/web-identity.ts')
    verifier ??= new WebIdentityVerifier(base, url ? { url, caFile, tokenFile, audience } : undefined)
    return verifier.verify(token)
  }
}

/** The file is opened for each batch, so it can be rotated by renaming it, and several processes can append to it. */
async function toFile(path: string, { writeOutput }: AccessServices): Promise<Deliver> {
  const write = path === '-' ? writeOutput : (text: string) => appendFile(path, text, { mode: 0o600 })
  await write('').catch(error => {
    throw new FatalError(`Cannot write the audit log: ${error.message}.`)
  })
  return entries => write(entries.map(entry => `${JSON.stringify(entry)}\n`).join(''))
}

async function toNats({ clock }: Common, { triggerNats: place }: AccessSettings, shutdown: Shutdown): Promise<Deliver> {
  if (!place) throw new FatalError('--audit-nats needs --nats.')
  const { NatsLink } = await import('../../ports/nats/link.ts')
  const link = new NatsLink(place, clock)
  shutdown.add(() => link.close())
  return async entries => {
    const { connection } = link
    if (!connection || !link.isUp) throw new Error('NATS is not connected')
    for (const entry of entries)
      for (const account of recipientsOf(entry))
        connection.publish(`${place.prefix}.audit.${account}`, JSON.stringify(entry))
    await withTimeout(clock, FLUSH_TIMEOUT_MS, connection.flush())
  }
}
