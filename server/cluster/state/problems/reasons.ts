/** All reasons of the problems that the status reports. Alerts depend on their names, so those never change. */
import { BACKUP_REASONS } from './backups.ts'
import { NODE_REASONS } from './nodes.ts'
import { PARTITION_REASONS } from './partitions.ts'
import { QUORUM_REASONS } from './quorums.ts'
import type { Reason } from './reason.ts'
import { REGION_REASONS } from './regions.ts'
import { SECURITY_REASONS } from './security.ts'

const DECLARED = {
  ...NODE_REASONS,
  ...PARTITION_REASONS,
  ...QUORUM_REASONS,
  ...BACKUP_REASONS,
  ...SECURITY_REASONS,
  ...REGION_REASONS,
}

export type ProblemReason = keyof typeof DECLARED

export const PROBLEM_REASONS = Object.keys(DECLARED) as ProblemReason[]

/** This type makes the compiler check the names of the consequences. */
export const REASONS: Record<ProblemReason, Reason<ProblemReason>> = DECLARED

/** Returns undefined for a name that only another version knows. */
export function reasonOf(name: string | undefined): Reason<ProblemReason> | undefined {
  return name !== undefined && Object.hasOwn(REASONS, name) ? REASONS[name as ProblemReason] : undefined
}
