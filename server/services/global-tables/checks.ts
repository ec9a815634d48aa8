/** Asks other regions before UpdateTable changes a group, so that the caller learns of a problem and its cause. */
import { PeerError } from '../../cluster/state/regions.ts'
import { accountOf } from '../../data/model/account.ts'
import { validation } from '../../data/model/errors.ts'
import { isGlobal, type Peer, peersOf, settingOf } from '../../data/model/replication-group.ts'
import { type GlobalTable, secondaryIndexesOf, type TableRecord } from '../../data/model/table.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { digestOf } from '../autoscaling/records.ts'
import { TargetStore } from '../autoscaling/store.ts'
import { replicaExists } from '../dynamodb/global-tables/region-actions.ts'
import { type ScalingSetting, settingName } from '../dynamodb/global-tables/settings.ts'
import { addressOf, callRegion, type PeerClientDeps } from './peer-client.ts'

export type CheckDeps = PeerClientDeps & { metadata: Metadata }

const TIMEOUT_MS = 8000
const IF_LOST = 'If that region is lost for good, use `tavola remove-replica`.'

/** Errors: ValidationException. */
export async function checkNewRegion(deps: CheckDeps, table: TableRecord, region: string, key: string | undefined) {
  await checkWriteScaling(deps, table)
  const refuse = (error: Error): never => {
    throw refusal(error, `The replica in ${region} cannot be created.`)
  }
  const isHidden = table.keySecretId !== undefined
  const exposed = isHidden && exposedSecret(deps, region)
  if (exposed) refuse(exposed)
  const members = [deps.realm.region, ...peersOf(table).map(peer => peer.region)]
  const isHashed = isHidden || table.keySalt !== undefined
  const request = { account: accountOf(table), table: table.name, members, key, isHashed }
  const { exists, canHideKeys } = await callRegion(deps, region, 'CheckNew', request, TIMEOUT_MS).catch(refuse)
  if (exists) throw replicaExists(table.name)
  if (isHidden && !canHideKeys) refuse(cannotHideKeys(region))
}

/** Returns the error for a region to which the secret of hidden keys would travel in clear text. */
export function exposedSecret({ regions }: PeerClientDeps, region: string): PeerError | undefined {
  if (!regions.isExposed(region)) return undefined
  const message = `The table hides its partition keys, so the endpoint of ${region} in --peers must begin with https://.`
  return new PeerError(message, 'ValidationException')
}

export function cannotHideKeys(region: string): PeerError {
  const message = `The table hides its partition keys, which ${region} cannot do until all of its processes are upgraded and running.`
  return new PeerError(message, 'ValidationException')
}

/** Errors: ValidationException. */
export async function checkDeletableRegion(deps: CheckDeps, table: GlobalTable, peer: Peer): Promise<void> {
  const request = { ...addressOf(table, peer), state: table.group }
  const { isProtected } = await callRegion(deps, peer.region, 'Exchange', request, TIMEOUT_MS).catch(error => {
    throw refusal(error, `The replica in ${peer.region} cannot be deleted.`, IF_LOST)
  })
  if (isProtected)
    throw validation(
      `Cannot delete table ${table.name} in region ${peer.region} because it has deletion protection enabled. Disable deletion protection first.`,
    )
}

/** A disassociation cannot be undone, and ends only when all regions have answered. Errors: ValidationException. */
export async function checkReachable(deps: CheckDeps, table: TableRecord): Promise<void> {
  const pings = peersOf(table).map(({ region }) => callRegion(deps, region, 'Ping', {}, TIMEOUT_MS))
  await Promise.all(pings).catch(error => {
    throw refusal(error, 'The replica can be disassociated only while all replicas are reachable.', IF_LOST)
  })
}

/** Every region must be able to take the writes of all others. Errors: ValidationException. */
export async function checkWriteScaling({ metadata, realm }: CheckDeps, table: TableRecord): Promise<void> {
  if (table.billingMode !== 'PROVISIONED') return
  const account = accountOf(table)
  const store = new TargetStore(metadata, { account, region: realm.region })
  for (const index of [undefined, ...secondaryIndexesOf(table).map(({ name }) => name)]) {
    const [target] = await store.targets([digestOf({ account, table: table.name, index, access: 'write' })])
    // The controller registers a target a moment after the group has got its setting.
    const shared = isGlobal(table)
      ? settingOf<ScalingSetting>(table.group, settingName('writeScaling', index))
      : undefined
    if (!(target ?? shared)?.policy)
      throw validation(`${index ? 'GSI' : 'Table'} write capacity should either be Pay-Per-Request or AutoScaled.`)
  }
}

function refusal(error: Error, what: string, advice?: string): Error {
  return error instanceof PeerError ? validation([what, error.message, advice].join(' ').trim()) : error
}
