/**
 * Keeps a namespace from inheriting the data of a deleted one of its name. Both have the same account, so the account
 * records the UID of the namespace to which it belongs.
 */

import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import { isOfPredecessor, type NamespaceIdentity } from '../../server/gateway/access/accounts.ts'
import { disableTriggers, holdingsOf, summaryOf } from '../dataplane/holdings.ts'
import type { Cache } from '../kube/cache.ts'
import { isRefused } from '../kube/errors.ts'
import { type Kind, NAMESPACES } from '../kube/kinds.ts'
import type { CustomResource } from '../kube/objects.ts'
import { type Finding, readiness } from '../specs/conditions.ts'
import type { Context } from './context.ts'
import { isHeld, release } from './finalizer.ts'
import { writeStatus } from './write-status.ts'

export const ACCOUNT_TAKEN = 'AccountTaken'

/** Namespaces are not watched, and an account becomes empty without an event. */
export const RECHECK_MS = 5000
const SWEEP_MS = 10_000

/**
 * Returns why the resources of a namespace may not use its account. An account that is new, empty or from another
 * cluster goes to the namespace. Read a resource before this call, so that it is no newer than the namespace that was
 * checked. Errors: KubeError; MetadataUnavailable.
 */
export async function refusalOf(namespace: string, context: Context): Promise<Finding | undefined> {
  const { records, metadata } = context
  if (!isGuarded(namespace, context)) return undefined
  let present: NamespaceIdentity
  try {
    present = await identityOf(namespace, context)
  } catch (error) {
    if (!isRefused(error)) throw error
    const message = `The operator needs the right to get the namespaces ${namespace} and kube-system. Upgrade the chart, or add that right to its role.`
    return { status: false, reason: 'NamespaceForbidden', message }
  }
  const record = records.namespace(namespace)!
  // Without a namespace, there are only the last resources of the deleted one.
  if (present.uid === undefined || present.uid === record.uid) return undefined
  const { account } = record
  const left = isOfPredecessor(record, present) && summaryOf(await holdingsOf(metadata, account))
  if (left) return { status: false, reason: ACCOUNT_TAKEN, message: takenMessage(namespace, account, left) }
  const isTaken =
    records.namespace(namespace)!.uid === record.uid && (await records.setNamespace(namespace, { account, ...present }))
  return isTaken ? undefined : refusalOf(namespace, context)
}

/** Reports a refusal in a resource's status, and returns the requeue delay. Errors: KubeError. */
export async function refuse<T extends CustomResource>(
  kind: Kind<T>,
  resource: T,
  cache: Cache<T>,
  refusal: Finding,
  context: Context,
): Promise<number | undefined> {
  // A copied resource can have the finalizer, but nothing in the account is its own.
  if (resource.metadata.deletionTimestamp !== undefined && refusal.reason === ACCOUNT_TAKEN) {
    if (isHeld(resource)) await release(kind, resource, context.client)
    return undefined
  }
  await writeStatus(kind, resource, cache, { fields: resource.status, findings: readiness(refusal, true) }, context)
  return RECHECK_MS
}

/**
 * Records the UIDs that accounts lack, and disables the triggers of deleted namespaces. Those from the API have no
 * resource that would end them. Returns the requeue delay in milliseconds. Errors: KubeError; MetadataUnavailable.
 */
export async function sweepNamespaces(context: Context): Promise<number> {
  const { records, mappings, metadata, tenancy, clock, logger } = context
  const delivering = mappings.accountsDelivering()
  for (const [namespace, account] of [...records.accounts]) {
    if (!isGuarded(namespace, context) || tenancy.namespaces?.includes(namespace) === false) continue
    const record = records.namespace(namespace)!
    const isKnown = record.uid !== undefined && record.cluster === (await clusterOf(context))
    const hasTriggers = account !== DEFAULT_ACCOUNT && delivering.has(account)
    if (isKnown && !hasTriggers) continue
    const present = await identityOf(namespace, context)
    if (!isKnown && present.uid !== undefined) await refusalOf(namespace, context)
    // After a recovery into another cluster, a missing namespace is yet to be created.
    const isDeleted = record.uid === undefined ? present.uid === undefined : isOfPredecessor(record, present)
    if (!hasTriggers || !isDeleted || records.namespace(namespace)!.uid !== record.uid) continue
    const count = await disableTriggers(metadata, account, clock.now())
    if (count > 0) logger.warn({ namespace, account, count }, 'disabled the triggers of a deleted namespace')
  }
  return SWEEP_MS
}

/** Where the settings give a name the default account, every namespace of that name may use it. */
function isGuarded(namespace: string, { records, tenancy, defaults }: Context): boolean {
  const account = records.accounts.get(namespace)
  if (account !== DEFAULT_ACCOUNT) return account !== undefined
  return tenancy.isolates === true && namespace !== defaults.namespace && !tenancy.sharedNamespaces?.includes(namespace)
}

async function identityOf(namespace: string, context: Context): Promise<NamespaceIdentity> {
  const uid = (await context.client.get(NAMESPACES, undefined, namespace))?.metadata.uid
  return { uid, cluster: await clusterOf(context) }
}

async function clusterOf({ client, cluster }: Context): Promise<string | undefined> {
  cluster.uid ??= (await client.get(NAMESPACES, undefined, 'kube-system'))?.metadata.uid
  return cluster.uid
}

function takenMessage(namespace: string, account: string, left: string): string {
  const handOver = `An administrator can give this namespace the account with \`kubectl tavola hand-over ${namespace}\``
  return account === DEFAULT_ACCOUNT
    ? `An earlier namespace ${namespace} shared the default account, which is in use. ${handOver}. For an account of its own, the namespace needs another name.`
    : `The account ${account} still has the data of an earlier namespace ${namespace} (${left}). ${handOver}, or delete that data with \`kubectl tavola clear-account ${namespace}\`.`
}
