/** The reconcile steps that AccessKeys and AccessRoles share: a record in the metadata, then a Secret. */

import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { IdentityRecord } from '../../../server/gateway/access/records.ts'
import { checkExactPolicies, warningsOf } from '../../../server/gateway/access/review.ts'
import type { Cache } from '../../kube/cache.ts'
import { isRefused } from '../../kube/errors.ts'
import { type Kind, keyOf, partsOf, SECRETS } from '../../kube/kinds.ts'
import type { KubeObject } from '../../kube/objects.ts'
import type { Identity, IdentityStatus } from '../../resources/access.ts'
import { type Finding, readiness } from '../../specs/conditions.ts'
import type { CheckedTime } from '../clock-check.ts'
import type { Caches, ClientSettings, Context } from '../context.ts'
import { hold, isHeld, release } from '../finalizer.ts'
import { ACCOUNT_TAKEN, refusalOf, refuse } from '../succession.ts'
import { writeStatus } from '../write-status.ts'
import { type Connection, connectionVariables, isMadeFor, secretNameOf, type Variables, writeSecret } from './secret.ts'

/** `uid` is that of the resource, and `owner` its key. */
export type OwnedRecord = IdentityRecord & { uid: string }

/** Describes how the resources `T` become the records `R`. */
export type IdentityKind<T extends Identity, R extends OwnedRecord> = {
  kind: Kind<T>
  cacheOf(caches: Caches): Cache<T>
  recordKey(account: string, name: string): string
  /** Errors: an Error that names the invalid field. */
  recordOf(resource: T, common: OwnedRecord, previous: R | undefined, time: CheckedTime): R
  /** Whether a part of the spec depends on the time, and so must wait while the operator's clock is far off. */
  needsClock?(resource: T): boolean
  variablesOf(record: R, resource: T, connection: Connection): Variables
  statusOf(record: R): IdentityStatus
  /** Returns the conditions that only this kind has. */
  findingsOf?(resource: T, clients: ClientSettings): { [type: string]: Finding }
  /** Returns the warnings about a valid record that only this kind has. */
  warningsOf?(record: R, resource: T): string[]
}

/** `warnings` concern the record that is in effect. */
type Outcome = { ready: Finding; fields?: IdentityStatus; warnings: string[] }

/** Secrets and the CA file are not watched, so they are checked at this interval. */
const REFRESH_MS = 60_000

/** Returns the requeue delay in milliseconds. Errors: KubeError; MetadataUnavailable. */
export async function reconcileIdentity<T extends Identity, R extends OwnedRecord>(
  type: IdentityKind<T, R>,
  key: string,
  context: Context,
): Promise<number | undefined> {
  const { client, metadata } = context
  const cache = type.cacheOf(context.caches)
  const [namespace, name] = partsOf(key)
  const principal = principalOf({ metadata: { namespace, name } }, context)
  // A revocation cannot be undone, so it must not rest on an incomplete cache.
  const resource = cache.get(key) ?? (await client.get(type.kind, namespace, name))
  const revoke = () => metadata.commit({ guards: [], deletes: [type.recordKey(principal.account, principal.name)] })
  if (!resource || resource.metadata.deletionTimestamp !== undefined) {
    await revoke()
    if (resource && isHeld(resource)) await release(type.kind, resource, client)
    return undefined
  }
  const refusal = await refusalOf(namespace, context)
  // The earlier namespace may have left a record of this name.
  if (refusal?.reason === ACCOUNT_TAKEN && (await metadata.get(type.recordKey(principal.account, principal.name))))
    await revoke()
  if (refusal) return refuse(type.kind, resource, cache, refusal, context)
  const held = await hold(type.kind, resource, cache, client)
  const { ready, fields = held.status, warnings } = await sync(type, held, context)
  const findings = {
    ...readiness(ready, true),
    SharedAccount: sharing(principal.account),
    PolicyWarning: warning(warnings),
    ...type.findingsOf?.(held, context.clients),
  }
  await writeStatus(type.kind, held, cache, { fields, findings }, context)
  return REFRESH_MS
}

/** Returns the keys of the resources that have a record under this prefix, including deleted ones. */
export async function recordOwners(prefix: string, { metadata, records }: Context): Promise<string[]> {
  const owners = (await metadata.list(prefix)).flatMap(({ value }) => (JSON.parse(value) as IdentityRecord).owner ?? [])
  return owners.filter(owner => records.accounts.has(partsOf(owner)[0]))
}

/** Writes the record first, so that a key works by the time a pod can read it. */
async function sync<T extends Identity, R extends OwnedRecord>(
  type: IdentityKind<T, R>,
  resource: T,
  context: Context,
): Promise<Outcome> {
  const { metadata, clockCheck } = context
  const { account, name } = principalOf(resource, context)
  const key = type.recordKey(account, name)
  const entry = await metadata.get(key)
  const stored = entry && (JSON.parse(entry.value) as R)
  // A recreated resource inherits nothing.
  const previous = stored?.uid === resource.metadata.uid ? stored : undefined
  const time = clockCheck.read()
  let record: R
  try {
    record = type.recordOf(resource, commonRecord(resource, context), previous, time)
    checkExactPolicies(record)
  } catch (error) {
    if (stored && !previous) await metadata.commit({ guards: [], deletes: [key] })
    const effect = previous ? 'The last valid spec stays in effect' : 'No access is granted'
    const ready = fault('InvalidSpec', `${effect}, because ${(error as Error).message}`)
    return { ready, warnings: previous ? warningsOf(previous) : [] }
  }
  const value = JSON.stringify(record)
  const guards = [{ key, version: entry?.version ?? 0 }]
  if (value !== entry?.value && !(await metadata.commit({ guards, puts: [{ key, value }] })))
    throw new Error(`the record ${key} was changed concurrently`)
  const connection = { ...context.clients, ca: await context.clients.readCa() }
  const own = type.variablesOf(record, resource, connection)
  const variables = { ...connectionVariables(resource, account, connection), ...own }
  const delivery = await deliver(type.kind, resource, variables, context)
  const ready = delivery.status && time.skew && type.needsClock?.(resource) ? time.skew : delivery
  const fields = { account, secretName: secretNameOf(resource), ...type.statusOf(record) }
  return { ready, fields, warnings: [...warningsOf(record), ...(type.warningsOf?.(record, resource) ?? [])] }
}

async function deliver(
  kind: Kind<Identity>,
  resource: Identity,
  variables: Variables,
  context: Context,
): Promise<Finding> {
  const name = secretNameOf(resource)
  try {
    const present = await context.client.get(SECRETS, resource.metadata.namespace, name)
    if (present && !isMadeFor(present, kind, resource))
      return fault('SecretTaken', `The Secret ${name} belongs to something else. Set spec.secretName.`)
    await writeSecret(kind, resource, present, variables, context)
    return { status: true, reason: 'Active', message: `Pods can use the Secret ${name} with envFrom.` }
  } catch (error) {
    if (!isRefused(error)) throw error
    return fault('SecretForbidden', `The Secret ${name} cannot be written: ${(error as Error).message}`)
  }
}

function commonRecord(resource: Identity, context: Context): OwnedRecord {
  const { policy, sourceNetworks, tags, administrator } = resource.spec
  const { namespace, uid = '' } = resource.metadata
  if (administrator && namespace !== context.defaults.namespace)
    throw new Error(`administrator is allowed only in the namespace ${context.defaults.namespace}`)
  return { ...principalOf(resource, context), uid, owner: keyOf(resource), policy, sourceNetworks, tags, administrator }
}

/** In the shared account, the name includes the namespace to keep it unique. */
function principalOf(resource: KubeObject, { records }: Context): { account: string; name: string } {
  const { namespace, name } = resource.metadata
  const account = records.accountOf(resource)
  return { account, name: account === DEFAULT_ACCOUNT ? `${name}@${namespace}` : name }
}

function sharing(account: string): Finding {
  if (account !== DEFAULT_ACCOUNT) return { status: false, reason: 'OwnAccount', message: '' }
  const message = `The policy can reach the tables of all namespaces that share the account ${account}.`
  return { status: true, reason: 'DefaultAccount', message }
}

function warning(warnings: string[]): Finding {
  if (warnings.length === 0) return { status: false, reason: 'NoWarnings', message: '' }
  return { status: true, reason: 'LikelyMistake', message: warnings.join(' ') }
}

function fault(reason: string, message: string): Finding {
  return { status: false, reason, message }
}
