/**
 * Problems with the services that a cluster depends on. The controller records those of backups in the metadata, so
 * that `tavola status` needs no access to the backup store. A full etcd accepts no records and is asked directly.
 */

import { type EtcdSpace, FREE_ETCD_SPACE, liveShare } from '../../../ports/etcd/space.ts'
import { PARTITIONS, PROBLEMS } from '../../../ports/metadata/keys.ts'
import { type Metadata, RESTORE_METADATA } from '../../../ports/metadata/metadata.ts'
import { isLockedOut, readInstallationRecord, readStrangers, type Stranger } from '../installation/installation.ts'
import { isLogFull } from './full-etcd.ts'
import { SHARES } from './shortages.ts'

export type ServiceProblem = {
  reason:
    | 'BackupStoreUnavailable'
    | 'BackupFailed'
    | 'FinalBackupMissing'
    | 'ArchiveLate'
    | 'ArchiveGap'
    | 'EtcdAlmostFull'
    | 'EtcdFull'
    | 'MetadataLost'
    | 'RecoveryPending'
    | 'EncryptionKeyInaccessible'
    | 'EncryptionKeyFailed'
    | 'EncryptionInProgress'
    | 'EncryptionWaiting'
  /** The qualified name of the table, if the problem concerns only one. */
  table?: string
  level: 'down' | 'risk' | 'note'
  what: string
  doing: string
}

/** A past event is reported until `expiresAt`, in epoch milliseconds. Other problems last as long as their cause. */
export type ProblemRecord = ServiceProblem & { expiresAt?: number }

export const ENCRYPTION_PROBLEMS = `${PROBLEMS}Encryption`
export const RECOVERY_PROBLEM = `${PROBLEMS}RecoveryPending/`
const LOG_FULL: ServiceProblem = {
  reason: 'EtcdFull',
  level: 'down',
  what: 'the etcd of the logs is full (alarm NOSPACE): items cannot be written and leaders cannot be elected',
  doing: FREE_ETCD_SPACE,
}

/** Returns the metadata entry that records a problem. There is at most one per reason and table. */
export function problemEntry(record: ProblemRecord): { key: string; value: string } {
  return { key: `${PROBLEMS}${record.reason}/${record.table ?? ''}`, value: JSON.stringify(record) }
}

/** Errors: MetadataUnavailable. */
export async function readServiceProblems(metadata: Metadata, now: number): Promise<ServiceProblem[]> {
  const [space, entries, strangers] = await Promise.all([
    metadata.space?.(),
    metadata.list(PROBLEMS),
    readForeigners(metadata),
  ])
  const ofLogs = space && !space.isFull && (await isLogFull(metadata, now)) ? [LOG_FULL] : []
  const recorded = entries.flatMap(({ value }) => {
    const { expiresAt, ...problem } = JSON.parse(value) as ProblemRecord
    return expiresAt === undefined || expiresAt > now ? problem : []
  })
  return [...strangerProblems(strangers), ...(space ? etcdProblems(space) : []), ...ofLogs, ...recorded]
}

/**
 * Leaves out the strangers that only need an upgrade. An etcd without partitions may have been emptied and given a new
 * ID, which locks out earlier versions too, so there all strangers count.
 */
async function readForeigners(metadata: Metadata): Promise<Stranger[]> {
  const [strangers, record] = await Promise.all([readStrangers(metadata), readInstallationRecord(metadata)])
  const others = strangers.filter(({ revision }) => !isLockedOut(record, revision))
  return others.length < strangers.length && (await metadata.list(PARTITIONS)).length > 0 ? others : strangers
}

function strangerProblems(strangers: Stranger[]): ServiceProblem[] {
  if (strangers.length === 0) return []
  const names = strangers.map(({ name }) => name).join(', ')
  const what = `etcd does not hold the metadata of the installation that these processes belong to: ${names}`
  return [{ reason: 'MetadataLost', level: 'down', what, doing: `they change nothing; ${RESTORE_METADATA}` }]
}

function etcdProblems(space: EtcdSpace): ServiceProblem[] {
  if (space.isFull) {
    const what = 'etcd is full (alarm NOSPACE): tables cannot be changed and leaders cannot be elected'
    return [{ reason: 'EtcdFull', level: 'down', what, doing: FREE_ETCD_SPACE }]
  }
  const share = liveShare(space)
  if (share < SHARES.low) return []
  const use = `etcd uses ${Math.floor(share * 100)}% of its quota`
  const doing = 'delete tables or backups, or raise its --quota-backend-bytes'
  if (share >= SHARES.full)
    return [
      { reason: 'EtcdFull', level: 'down', what: `${use}, so new tables, backups and triggers are refused`, doing },
    ]
  const what = `${use}; from ${SHARES.full * 100}%, new tables, backups and triggers are refused`
  return [{ reason: 'EtcdAlmostFull', level: 'risk', what, doing }]
}
