/** The pages of the administration. On an open server, everybody may read them. */

import { readInventory } from '../../cluster/state/inventory.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import { DynamoError } from '../../data/model/errors.ts'
import type { NamespaceRecord } from '../../gateway/access/accounts.ts'
import type { AuthMode } from '../../gateway/access/auth-mode.ts'
import { callerArn } from '../../gateway/access/caller.ts'
import { hasMetricsToken } from '../../gateway/http/metrics-token.ts'
import { METRICS_TYPE } from '../../gateway/http/status.ts'
import { JsonText, operation, type RequestContext } from '../../gateway/operation.ts'
import { adminPage, READ_METRICS } from '../../gateway/permissions/declare.ts'
import type { Server } from '../../gateway/service.ts'
import { structure } from '../../gateway/shape/shape.ts'
import { NAMESPACES } from '../../ports/metadata/keys.ts'
import { sharesOf } from '../../telemetry/account-shares.ts'
import { readActivity } from '../../telemetry/activity.ts'

export function adminPages(server: Server, metricsTokenFile: string | undefined) {
  const { auth, group, metadata, realm } = server
  const mode = auth.active?.access.mode ?? 'open'
  const metrics = operation({
    name: 'GetMetrics',
    kind: 'control',
    http: { path: '/metrics', type: METRICS_TYPE },
    input: structure({}),
    isPublic: (mode, { headers }) => mode !== 'required' || hasMetricsToken(headers.authorization, metricsTokenFile),
    permissions: () => [READ_METRICS],
    async handle(_, { caller }: RequestContext) {
      const text = await group.metricsText()
      if (!caller || caller.credential?.identity.isAdministrator) return new JsonText(text)
      const lines = text.split('\n').filter(line => line.startsWith('#') || accountOfSeries(line) === caller.account)
      return new JsonText(`${lines.join('\n')}\n`)
    },
  })
  const identity = operation({
    name: 'GetIdentity',
    kind: 'control',
    http: { path: '/admin/identity' },
    input: structure({}),
    // Everybody may ask who they are.
    permissions: 'handler',
    handle: (_, { caller, account }: RequestContext) => ({
      arn: callerArn(caller!),
      account,
      administrator: caller!.credential?.identity.isAdministrator ?? mode === 'open',
    }),
  })
  const cluster = adminPage(
    'DescribeCluster',
    '/admin/cluster',
    async () => new JsonText(await group.clusterStatus().catch(showDiagnosis)),
  )
  const shares = adminPage('DescribeCluster', '/admin/shares', () => readActivity(server).then(sharesOf))
  return [
    metrics,
    identity,
    { ...adminPage('GetAuthMode', '/admin/auth', async () => ({ mode, region: realm.region })), isPublic: () => true },
    ...[cluster, shares].map(page => ({ ...page, isPublic: (mode: AuthMode) => mode !== 'required' })),
    adminPage('DescribeCluster', '/admin/inventory', () => readInventory(metadata, realm.region)),
    adminPage('ListIdentities', '/admin/access', () => identities(server)),
    adminPage('ReadAuditLog', '/admin/audit', async () => ({
      entries: await (await auth.load()).recentEntries.read(),
    })),
  ]
}

/** The error may come from another process, so it is recognized by its name. */
function showDiagnosis(error: Error): never {
  throw error.name === 'StatusUnavailable'
    ? new DynamoError('tavola#', 'EtcdUnavailable', error.message, undefined, 500)
    : error
}

/** Label values cannot imitate a label, because their quotes are escaped. */
function accountOfSeries(line: string): string | undefined {
  return /[{,]account="(\d{12})"/.exec(line)?.[1] ?? (/[{,]table="[\w.-]/.test(line) ? DEFAULT_ACCOUNT : undefined)
}

async function identities({ auth, metadata }: Server): Promise<object> {
  const { users, roles } = (await auth.load()).access.directory.list()
  const namespaces = (await metadata.list(NAMESPACES)).map(({ key, value }) => [
    key.slice(NAMESPACES.length),
    (JSON.parse(value) as NamespaceRecord).account,
  ])
  return {
    namespaces: Object.fromEntries(namespaces),
    users: users.map(user => user.description),
    roles: roles.map(role => role.description),
  }
}
