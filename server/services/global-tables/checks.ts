/** Asks other regions before UpdateTable changes a group, so that the caller learns of a problem and its cause. */
import { PeerError } from '../../cluster/state/regions.ts'
import { accountOf } from '../../data/model/account.ts'
import { validation } from '../../data/model/errors.ts'
import { type Peer, peersOf } from '../../data/model/replication-group.ts'
import { secondaryIndexesOf, type TableRecord } from '../../data/model/table.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { digestOf } from '../autoscaling/records.ts'
import { TargetStore } from '../autoscaling/store.ts'
import { replicaExists } from '../dynamodb/global-tables/replica-actions.ts'
import { addressOf, callRegion, type PeerClientDeps } from './peer-client.ts'

export type CheckDeps = PeerClientDeps & { metadata: Metadata }

const TIMEOUT_MS = 8000

/** Errors: ValidationException. */
export async function checkNewReplica(deps: CheckDeps, table: TableRecord, region: string, key: string | undefined) {
  if (table.billingMode === 'PROVISIONED') await checkWriteScaling(deps, table)
  const members = [deps.realm.region, ...peersOf(table).map(peer => peer.region)]
  const request = { account: accountOf(table), table: table.name, members, key, isHashed: table.keySalt !== undefined }
  const { exists } = await callRegion(deps, region, 'CheckNew', request, TIMEOUT_MS).catch(error => {
    throw refusal(error, `The replica in ${region} cannot be created.`)
  })
  if (exists) throw replicaExists(table.name)
}

/** Errors: ValidationException. */
export async function checkDeletableReplica(deps: CheckDeps, table: TableRecord, peer: Peer): Promise<void> {
  const request = { ...addressOf(table, peer), state: table.group! }
  const { isProtected } = await callRegion(deps, peer.region, 'Exchange', request, TIMEOUT_MS).catch(error => {
    const advice = 'If that region is lost for good, use `tavola remove-replica`.'
    throw refusal(error, `The replica in ${peer.region} cannot be deleted.`, advice)
  })
  if (isProtected)
    throw validation(
      `Cannot delete table ${table.name} in region ${peer.region} because it has deletion protection enabled. Disable deletion protection first.`,
    )
}

/** Every region must be able to take the writes of all others. */
async function checkWriteScaling({ metadata, realm }: CheckDeps, table: TableRecord): Promise<void> {
  const account = accountOf(table)
  const store = new TargetStore(metadata, { account, region: realm.region })
  for (const index of [undefined, ...secondaryIndexesOf(table).map(({ name }) => name)]) {
    const [target] = await store.targets([digestOf({ account, table: table.name, index, access: 'write' })])
    if (!target?.policy)
      throw validation(`${index ? 'GSI' : 'Table'} write capacity should either be Pay-Per-Request or AutoScaled.`)
  }
}

function refusal(error: Error, what: string, advice?: string): Error {
  return error instanceof PeerError ? validation([what, error.message, advice].join(' ').trim()) : error
}
