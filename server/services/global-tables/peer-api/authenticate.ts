/**
 * Verifies that a call comes from the region that it names. Two regions share one key, which both list in --peers. It
 * is no user's key, so it opens nothing but the operations of this folder. An administrator's key is accepted as well.
 */
import { DEFAULT_ACCOUNT } from '../../../data/model/account.ts'
import { DynamoError, validation } from '../../../data/model/errors.ts'
import { accessDenied } from '../../../gateway/access/caller.ts'
import { adminPermission } from '../../../gateway/access/permission.ts'
import type { Exchange } from '../../../gateway/protocol.ts'
import type { Server } from '../../../gateway/service.ts'
import type { JsonObject } from '../../../gateway/shape/scalar.ts'
import { SecretKey } from '../../../gateway/signing/secret-key.ts'
import { readSignature } from '../../../gateway/signing/signature.ts'
import { checkScope, checkSignature } from '../../../gateway/signing/verify.ts'

type SharedKey = { secretAccessKey: string }

const secrets = new WeakMap<SharedKey, SecretKey>()

/** Errors: ValidationException, AccessDeniedException, and DynamoDB's errors of signatures. */
export function authenticatePeer(
  server: Server,
  exchange: Exchange,
  body: Buffer,
  input: JsonObject | undefined,
): void {
  const { request, id, operation } = exchange
  const { active: auth } = server.auth
  const described = auth?.describe(request, { id, operation: operation?.name ?? '', body })
  const { fromRegion, toRegion, account = DEFAULT_ACCOUNT } = input ?? {}
  const { region } = server.realm
  try {
    if (toRegion !== region) throw validation(`This endpoint belongs to the region ${region}. Check --peers.`)
    if (typeof fromRegion !== 'string' || !server.regions.names().includes(fromRegion))
      throw accessDenied(`The region ${region} does not list the caller's region in its --peers.`)
    const signature = readSignature(request.headers, request.url)
    const key = server.regions.keyOf(fromRegion)
    if (key?.accessKeyId === signature.scope.accessKeyId) {
      checkScope(signature, region, 'dynamodb', server.clock.now())
      const { method, url, headers, rawHeaders } = request
      checkSignature({ method, url, headers, rawHeaders, body }, signature, secretOf(key))
    } else if (auth?.access.directory.findKey(signature.scope.accessKeyId)?.user.isAdministrator) {
      auth.access.authorize(auth.access.authenticate(described!, 'dynamodb'), [adminPermission('Replicate')])
    } else if (key || auth?.access.mode === 'required' || account !== DEFAULT_ACCOUNT) {
      throw accessDenied(`The --peers of ${region} and of ${fromRegion} must list the same key for each other.`)
    }
  } catch (error) {
    if (error instanceof DynamoError) auth?.access.audit.unauthenticated(auth.access.unverified(described!), error.code)
    throw error
  }
  if (!auth || operation?.name !== 'CreateReplica') return
  const arn = `arn:aws:dynamodb:${region}:${account}:table/${input!.table}`
  const permission = { action: 'dynamodb:CreateTableReplica', resource: { arn } }
  const caller = auth.access.unverified(described!, server.regions.keyOf(fromRegion)?.accessKeyId)
  const details = { result: 'allowed' as const, principal: `region/${fromRegion}` }
  if (typeof account === 'string' && /^\d{12}$/.test(account)) caller.account = account
  auth.access.audit.allowed(caller, [{ permission }], details)
}

function secretOf(key: SharedKey): SecretKey {
  if (!secrets.has(key)) secrets.set(key, new SecretKey(key.secretAccessKey))
  return secrets.get(key)!
}
