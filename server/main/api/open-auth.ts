/** Assembles access control and the destinations of the audit log. */

import { appendFile } from 'node:fs/promises'
import type { Shutdown } from '../../base/async/shutdown.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { AllTables } from '../../cluster/router/all-tables.ts'
import { parseNetwork } from '../../data/policy/network.ts'
import { AccessControl } from '../../gateway/access/access-control.ts'
import type { AuditLevel } from '../../gateway/access/audit/audit-log.ts'
import { AuditLog, type AuditSink, recipientsOf } from '../../gateway/access/audit/audit-log.ts'
import { BufferedSink, type Deliver } from '../../gateway/access/audit/buffered-sink.ts'
import { RecentEntries } from '../../gateway/access/audit/recent-entries.ts'
import type { AuthMode } from '../../gateway/access/auth-mode.ts'
import type { HttpsOptions } from '../../gateway/http/listener.ts'
import { PermissionChecker } from '../../gateway/permissions/checker.ts'
import { RequestAuth } from '../../gateway/request-auth.ts'
import type { Common } from '../../gateway/service.ts'
import type { NatsPlace } from '../../ports/nats/link.ts'

/** main/cli/options/features.ts describes these settings. */
export type AccessSettings = HttpsOptions & {
  /** The audit log uses the NATS servers of the triggers. */
  triggerNats?: NatsPlace & { prefix: string }
  auth?: AuthMode
  credentials?: string
  trustedProxies?: string[]
  bucketOwners?: [bucket: string, account: string][]
  auditLog?: string
  auditNats?: boolean
  auditEvents?: AuditLevel
}

export type AccessServices = {
  tables: AllTables
  /** Writes to the standard output of the main process. */
  writeOutput(text: string): Promise<void>
}

const FLUSH_TIMEOUT_MS = 3000

/** Errors: FatalError. */
export async function openAuth(
  base: Common,
  settings: AccessSettings & { auth: AuthMode },
  services: AccessServices,
  shutdown: Shutdown,
): Promise<RequestAuth> {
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
  return new RequestAuth({
    access,
    checker: new PermissionChecker(access, {
      tables: services.tables,
      region,
      bucketOwners: new Map(settings.bucketOwners),
    }),
    recentEntries,
    trustedProxies: (settings.trustedProxies ?? []).map(text => parseNetwork(text)!),
    requiresTls: settings.httpsClientCa !== undefined,
  })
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
