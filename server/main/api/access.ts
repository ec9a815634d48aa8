/** Starts access control if any of its features is on. Otherwise its code stays unloaded until STS is called. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { authMode } from '../../gateway/access/auth-mode.ts'
import { isLoopback } from '../../gateway/http/page-guard.ts'
import type { OptionalAuth, RequestAuth } from '../../gateway/request-auth.ts'
import type { Common } from '../../gateway/service.ts'
import type { Definition } from '../../telemetry/definition.ts'
import type { AccessServices, AccessSettings } from './open-auth.ts'

/** Errors: FatalError. */
export async function startAccess(
  base: Common,
  settings: AccessSettings,
  services: AccessServices,
  shutdown: Shutdown,
): Promise<OptionalAuth> {
  const auth = authMode(settings)
  let loading: Promise<RequestAuth> | undefined
  const load = () =>
    (loading ??= import('./open-auth.ts').then(({ openAuth }) =>
      openAuth(base, { ...settings, auth }, services, shutdown),
    ))
  const isOn = auth !== 'open' || settings.auditLog || settings.auditNats || settings.httpsClientCa
  return { active: isOn ? await load() : undefined, load }
}

export function warnIfOpen({ logger }: Common, settings: AccessSettings & { host: string }): void {
  const auth = authMode(settings)
  if (auth === 'required' || isLoopback(settings.host)) return
  logger.warn(
    { auth },
    'Authentication is not required: anyone who can reach this port can read and change tables. ' +
      'Use --credentials or --auth required.',
  )
}

export function writeOutput(text: string): Promise<void> {
  return new Promise((resolve, reject) => process.stdout.write(text, error => (error ? reject(error) : resolve())))
}

export function accessMetrics({ active }: Pick<OptionalAuth, 'active'>): Definition[] {
  const audit = active?.access.audit
  return [
    {
      name: 'tavola_access_requests_total',
      help: 'Access decisions: allowed, denied, unauthenticated, or unverified (served without a known key).',
      kind: 'counter',
      labels: ['result'],
      read: () => Object.entries(audit?.counts ?? {}).map(([result, value]) => ({ labels: { result }, value })),
    },
    {
      name: 'tavola_audit_dropped_total',
      help: 'Audit entries that were dropped because their destination failed or was too slow.',
      kind: 'counter',
      read: () => (audit ? [{ labels: {}, value: audit.sinks.reduce((sum, sink) => sum + sink.dropped, 0) }] : []),
    },
  ]
}
