/** An administrator's two ways to deal with the account of a deleted namespace. Errors: FatalError; MetadataUnavailable. */

import { type Clock, sleep } from '../../server/base/clock.ts'
import { FatalError } from '../../server/base/fatal-error.ts'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { isOfPredecessor, type NamespaceIdentity, type NamespaceRecord } from '../../server/gateway/access/accounts.ts'
import { NAMESPACES } from '../../server/ports/metadata/keys.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { type Api, inAccount, isBusy, isMissing } from './api.ts'
import { amend, disableTriggers, type Held, type Holdings, holdingsOf, summaryOf } from './holdings.ts'

export type LeftoverDeps = { metadata: Metadata; api: Api; clock: Clock; say(line: string): void }

/** `uid` is undefined if there is no namespace of this name now. */
export type Namespace = { name: string } & NamespaceIdentity

const ROUND_MS = 1000

/** Gives the account with all its data to the present namespace. The triggers still name the earlier team's targets. */
export async function handOver({ name, uid, cluster }: Namespace, deps: LeftoverDeps): Promise<void> {
  const { metadata, clock, say } = deps
  if (uid === undefined) throw new FatalError(`There is no namespace ${name}. Create it first.`)
  const held = await recordOf(name, metadata)
  const { account } = held.record
  if (!isOfPredecessor(held.record, { uid, cluster }))
    return say(`The namespace ${name} already has the account ${account}.`)
  const isOwn = account !== DEFAULT_ACCOUNT
  if (isOwn) await disableTriggers(metadata, account, clock.now())
  if (!(await amend(metadata, held, { uid }))) return handOver({ name, uid, cluster }, deps)
  say(`The namespace ${name} now has the account ${account}.`)
  if (isOwn && (await holdingsOf(metadata, account)).triggers.length > 0)
    say('Its triggers are disabled. Check their targets before you enable them with UpdateEventSourceMapping.')
}

/** Deletes all that the account holds, or only says what that is. It can be repeated. Errors: ApiError too. */
export async function clearAccount(namespace: Namespace, isConfirmed: boolean, deps: LeftoverDeps): Promise<void> {
  const { metadata, clock, say } = deps
  const { name, uid } = namespace
  const { account } = (await recordOf(name, metadata)).record
  if (account === DEFAULT_ACCOUNT)
    throw new FatalError(`The namespace ${name} shares the default account with others, so it cannot be cleared.`)
  const isAbandoned = async () =>
    uid === undefined || isOfPredecessor((await recordOf(name, metadata)).record, namespace)
  if (!(await isAbandoned()))
    throw new FatalError(`The account ${account} belongs to the present namespace ${name}, so nothing is deleted.`)
  const owner = (await recordOf(name, metadata)).record.uid
  for (let said = ''; ; await sleep(clock, ROUND_MS)) {
    const holdings = await holdingsOf(metadata, account)
    const left = summaryOf(holdings)
    // The operator gives an empty account to the new namespace, whose tables must stay.
    if (!left || (await recordOf(name, metadata)).record.uid !== owner) return say(`The account ${account} is cleared.`)
    if (!isConfirmed) {
      say(`The account ${account} has ${left}.`)
      for (const { record } of holdings.tables) say(`  table ${record.name}`)
      return say(
        'Add --yes to delete all of this for good, in spite of deletion protection and without a final backup.',
      )
    }
    if (left !== said) say(`Deleting ${left}.`)
    said = left
    await remove(holdings, { ...deps, api: inAccount(deps.api, account) })
  }
}

async function remove(
  { tables, streams, backups, triggers }: Holdings,
  { metadata, api }: LeftoverDeps,
): Promise<void> {
  for (const { record } of triggers)
    if (record.state !== 'Deleting') await api.mapping('DELETE', record.id).catch(tolerate)
  for (const { record } of tables) if (record.status !== 'DELETING') await deleteTable(record, api).catch(tolerate)
  // The API deletes neither final backups nor streams, so they are made to expire.
  for (const held of backups) if (held.record.expiresAt !== 0) await amend(metadata, held, { expiresAt: 0 })
  for (const held of streams) await amend(metadata, held, { stream: undefined, pastStreams: [] })
}

async function deleteTable(
  { name: TableName, deletionProtection, pointInTimeRecovery }: TableRecord,
  api: Api,
): Promise<void> {
  if (deletionProtection) await api.call('UpdateTable', { TableName, DeletionProtectionEnabled: false })
  const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: false }
  if (pointInTimeRecovery) await api.call('UpdateContinuousBackups', { TableName, PointInTimeRecoverySpecification })
  await api.call('DeleteTable', { TableName })
}

/** The next round repeats what is still necessary. */
function tolerate(error: unknown): void {
  if (!isBusy(error) && !isMissing(error)) throw error
}

async function recordOf(namespace: string, metadata: Metadata): Promise<Held<NamespaceRecord>> {
  const entry = await metadata.get(NAMESPACES + namespace)
  if (!entry) throw new FatalError(`No namespace ${namespace} has had an account in this installation.`)
  return { key: entry.key, version: entry.version, record: JSON.parse(entry.value) as NamespaceRecord }
}
