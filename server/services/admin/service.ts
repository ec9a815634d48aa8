/** Serves `/metrics` and the pages under `/admin/`. On an open server, everybody may read them. */

import { DynamoError } from '../../data/model/errors.ts'
import type { NamespaceRecord } from '../../gateway/access/accounts.ts'
import { type Caller, callerArn } from '../../gateway/access/caller.ts'
import { adminPermission, type Permission } from '../../gateway/access/permission.ts'
import { DEFAULT_ACCOUNT } from '../../gateway/access/records.ts'
import { type HttpRequest, NOT_FOUND, type Reply } from '../../gateway/http/message.ts'
import { hasMetricsToken } from '../../gateway/http/metrics-token.ts'
import { METRICS_TYPE, type StatusOptions } from '../../gateway/http/status.ts'
import type { Gate, Gates } from '../../gateway/request-auth.ts'
import { NAMESPACES } from '../../ports/metadata/keys.ts'

/** A page needs the action `tavola:<action>` and an administrator. `read` returns JSON. */
export type AdminPage = { action: string; read(url: string): Promise<string> }

export type AdminOptions = StatusOptions & {
  gates: Gates
  region: string
  /** Returns the cluster's status as JSON. */
  cluster(): Promise<string>
  /** Further pages, by paths that begin with `/admin/`. */
  adminPages?: Record<string, AdminPage>
}

type Visit = { request: HttpRequest; id: string; options: AdminOptions }

export async function adminReply(
  request: HttpRequest,
  id: string,
  path: string,
  options: AdminOptions,
): Promise<Reply> {
  try {
    return await route(path, { request, id, options })
  } catch (error) {
    if (!(error instanceof DynamoError))
      return { status: 503, type: 'text/plain', body: `${(error as Error).message}\n` }
    const isRefusal = error.status === 400 && error.code !== 'ValidationException'
    return { ...json(error.toBody()), status: isRefusal ? 403 : error.status }
  }
}

async function route(path: string, visit: Visit): Promise<Reply> {
  const { gates, region, cluster, adminPages } = visit.options
  const mode = gates.active?.deps.access.mode ?? 'open'
  switch (path) {
    case '/metrics':
      return {
        status: 200,
        type: METRICS_TYPE,
        body: await (mode === 'required' ? visibleMetrics(visit) : visit.options.metrics()),
      }
    case '/admin/auth':
      return json({ mode, region })
    case '/admin/identity': {
      const caller = authenticate(await gates.load(), visit, 'GetIdentity')
      const administrator = caller.credential?.identity.isAdministrator ?? mode === 'open'
      return json({ arn: callerArn(caller), account: caller.account, administrator })
    }
    case '/admin/cluster':
      if (mode === 'required') requireAdministrator(visit, 'DescribeCluster')
      return json(await cluster())
    case '/admin/access':
      requireAdministrator(visit, 'ListIdentities')
      return json(await identities(await gates.load()))
    case '/admin/audit':
      requireAdministrator(visit, 'ReadAuditLog')
      return json({ entries: await (await gates.load()).deps.recentEntries.read() })
  }
  const page = adminPages?.[path]
  if (!page) return NOT_FOUND
  requireAdministrator(visit, page.action)
  return json(await page.read(visit.request.url))
}

function authenticate(gate: Gate, { request, id }: Visit, operation: string): Caller {
  return gate.authenticate(request, { id, operation, body: '' }, 'dynamodb')
}

function requireAdministrator(visit: Visit, action: string): void {
  authorize(visit, action, adminPermission(action))
}

function authorize(visit: Visit, operation: string, permission: Permission): Caller | undefined {
  const gate = visit.options.gates.active
  if (!gate || gate.deps.access.mode === 'open') return undefined
  const caller = authenticate(gate, visit, operation)
  gate.deps.access.authorize(caller, [permission])
  return caller
}

async function visibleMetrics(visit: Visit): Promise<string> {
  const { request, options } = visit
  if (await hasMetricsToken(request.headers.authorization, options.metricsTokenFile)) return options.metrics()
  const { credential, account } = authorize(visit, 'GetMetrics', {
    action: 'tavola:GetMetrics',
    resource: { arn: '*' },
  })!
  const text = await options.metrics()
  if (credential?.identity.isAdministrator) return text
  return `${text
    .split('\n')
    .filter(line => line.startsWith('#') || accountOfSeries(line) === account)
    .join('\n')}\n`
}

/** Label values cannot imitate a label, because their quotes are escaped. */
function accountOfSeries(line: string): string | undefined {
  return /[{,]account="(\d{12})"/.exec(line)?.[1] ?? (/[{,]table="[\w.-]/.test(line) ? DEFAULT_ACCOUNT : undefined)
}

async function identities({ deps }: Gate): Promise<object> {
  const { users, roles } = deps.access.directory.list()
  const namespaces = (await deps.metadata.list(NAMESPACES)).map(({ key, value }) => [
    key.slice(NAMESPACES.length),
    (JSON.parse(value) as NamespaceRecord).account,
  ])
  return {
    namespaces: Object.fromEntries(namespaces),
    users: users.map(user => user.description),
    roles: roles.map(role => role.description),
  }
}

function json(value: object | string): Reply {
  return { status: 200, type: 'application/json', body: typeof value === 'string' ? value : JSON.stringify(value) }
}
