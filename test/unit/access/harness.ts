/** Two servers' access control on shared metadata and a manual clock. One issues sessions and the other verifies. */

import type { ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { AccessControl, type AccessOptions } from '../../../server/gateway/access/access-control.ts'
import { type AuditEntry, AuditLog } from '../../../server/gateway/access/audit/audit-log.ts'
import type { AccessRequest } from '../../../server/gateway/access/caller.ts'
import type { Permission } from '../../../server/gateway/access/permission.ts'
import {
  ALLOW_ALL,
  newAccessKey,
  type RoleRecord,
  roleArn,
  roleKey,
  type UserRecord,
  userKey,
} from '../../../server/gateway/access/records.ts'
import { type Credentials, signRequest } from '../../../server/gateway/signing/sign.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { stsOperations } from '../../../server/services/sts/operations.ts'
import { WebIdentityVerifier } from '../../../server/services/sts/web-identity.ts'
import { startIssuer } from '../../helpers/issuer.ts'
import { flushTasks, ManualClock } from '../../helpers/manual-clock.ts'

export const SHOP = '111111111111'
export const BANK = '222222222222'
const region = 'us-east-1'

export type Attempt = Partial<Permission> & { signed?: Record<string, string>; unsigned?: object; sourceIp?: string }

export async function startAccess(t: ExecutionContext, options: Partial<AccessOptions> & { tokenFile?: string } = {}) {
  const clock = new ManualClock()
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const errors: string[] = []
  const warnings: string[] = []
  const entries: AuditEntry[] = []
  const deps = {
    clock,
    metadata,
    logger: {
      ...silent,
      error: (...line: unknown[]) => errors.push(JSON.stringify(line)),
      warn: (_: object, message: string) => warnings.push(message),
    },
  }
  const audit = new AuditLog([{ level: 'all', dropped: 0, write: entry => entries.push(entry), async close() {} }])
  const create = () => new AccessControl(deps, { mode: 'required', region, ...options }, audit)
  let [access, issuing] = [create(), create()]
  await Promise.all([access.start(), issuing.start()])
  const issuer = await startIssuer(t, clock.now)
  const verifier = new WebIdentityVerifier(deps, { url: issuer.url, audience: 'tavola', tokenFile: options.tokenFile })

  function request(credentials: Credentials, service: string, attempt: Attempt = {}): AccessRequest {
    const { signed, unsigned, sourceIp = '10.0.0.1' } = attempt
    const outgoing = { method: 'POST', url: 'http://localhost/', body: '', headers: signed }
    const headers = { ...signRequest(outgoing, { credentials, region, service, now: clock.now() }), ...unsigned }
    return { ...outgoing, url: '/', headers, id: systemRandom.uuid(), operation: 'GetItem', sourceIp, isSecure: false }
  }

  /** Without a record, it deletes the key. */
  async function store(key: string, record?: object): Promise<void> {
    await metadata.commit(
      record ? { guards: [], puts: [{ key, value: JSON.stringify(record) }] } : { guards: [], deletes: [key] },
    )
    await flushTasks()
  }

  return {
    ...deps,
    access,
    issuer,
    issuing,
    errors,
    warnings,
    entries,
    store,
    /** Replaces both servers. `access` and `issuing` remain the first ones. */
    async restart() {
      for (const server of [access, issuing]) server.stop()
      access = create()
      issuing = create()
      await Promise.all([access.start(), issuing.start()])
    },
    async user(fields: Partial<UserRecord> = {}) {
      const record = { account: SHOP, name: 'app', keys: [newAccessKey()], policy: ALLOW_ALL, ...fields }
      await store(userKey(record.account, record.name), record)
      return record.keys[0]!
    },
    role: (fields: Partial<RoleRecord>) =>
      store(roleKey(SHOP, 'worker'), { account: SHOP, name: 'worker', uid: '1', policy: ALLOW_ALL, ...fields }),
    /** Returns the account of an allowed request, or the error as text. */
    attempt(credentials: Credentials, attempt: Attempt = {}): string {
      try {
        const caller = access.authenticate(request(credentials, 'dynamodb', attempt), 'dynamodb')
        access.authorize(caller, [{ action: 'dynamodb:GetItem', resource: { arn: 'arn:shop' }, ...attempt }])
        return caller.account
      } catch (error) {
        return String(error)
      }
    },
    async session(operation: string, credentials: Credentials, parameters: object = {}): Promise<Credentials> {
      const all = stsOperations(issuing, token => verifier.verify(token))
      const { input, handle, isUnsigned } = all.find(({ name }) => name === operation)!
      const sent = { ...request(credentials, 'sts'), operation }
      const form = new URLSearchParams({ RoleArn: roleArn(SHOP, 'worker'), RoleSessionName: 'job', ...parameters })
      const caller = isUnsigned ? issuing.unverified(sent) : issuing.authenticate(sent, 'sts')
      const result = (await handle(input(Object.fromEntries(form)), caller)) as { Credentials: object }
      const { AccessKeyId, SecretAccessKey, SessionToken } = result.Credentials as Record<string, string>
      await flushTasks()
      return { accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey!, sessionToken: SessionToken }
    },
  }
}
