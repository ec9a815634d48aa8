/** Checks what a new resource policy grants. Policies that are already stored are not held to these rules. */

import { invalidParameter, validation } from '../../data/model/errors.ts'
import { documentOf } from '../../data/policy/outline.ts'
import { isPublicPolicy } from '../../data/policy/public-access.ts'
import { RESTORE_TO_OTHER_ACCOUNT } from '../../data/policy/vocabulary.ts'

const COMMON_ACTIONS = `GetResourcePolicy PutResourcePolicy DeleteResourcePolicy
  TagResource UntagResource ListTagsOfResource`

/** The actions that a resource policy can govern. Some are never checked here, but are valid. */
const ACTIONS = {
  table: actionsOf(`${COMMON_ACTIONS}
    GetItem PutItem UpdateItem DeleteItem ConditionCheckItem BatchGetItem BatchWriteItem Query Scan SearchVectors
    PartiQLSelect PartiQLInsert PartiQLUpdate PartiQLDelete
    DescribeTable UpdateTable DeleteTable DescribeTimeToLive UpdateTimeToLive
    CreateBackup DescribeContinuousBackups UpdateContinuousBackups RestoreTableToPointInTime
    ExportTableToPointInTime DescribeExport StartAwsBackupJob RestoreTableFromAwsBackup
    BulkPutItems DescribeContributorInsights UpdateContributorInsights
    DescribeKinesisStreamingDestination EnableKinesisStreamingDestination
    DisableKinesisStreamingDestination UpdateKinesisStreamingDestination
    DescribeTableReplicaAutoScaling UpdateTableReplicaAutoScaling
    AssociateTableReplica CreateTableReplica DeleteTableReplica CreateGlobalTableWitness DeleteGlobalTableWitness
    DisassociateTableReplica ReadDataForReplication WriteDataForReplication ReplicateSettings InjectError`).union(
    new Set([RESTORE_TO_OTHER_ACCOUNT.toLowerCase(), 'tavola:revertitems']),
  ),
  stream: actionsOf(`${COMMON_ACTIONS} DescribeStream GetShardIterator GetRecords`),
}

/**
 * `document` must be in canonical form.
 * Errors: ValidationException if the policy names an action that does not apply to its holder, or is public.
 */
export function checkGrants(document: string, holder: keyof typeof ACTIONS): void {
  const { Statement } = documentOf(document)
  const named = new Set(Statement.flatMap(({ Action, NotAction }) => Action ?? NotAction ?? []))
  const invalid = [...named].filter(action => !/[*?]/.test(action) && !ACTIONS[holder].has(action.toLowerCase()))
  if (invalid.length > 0) {
    const names = invalid.map(action => `"${action}"`).join(', ')
    throw invalidParameter(`Invalid policy document: The following action names are invalid: ${names}`)
  }
  if (isPublicPolicy(document)) {
    throw validation(
      'Resource-based policy grants unbounded access in one or more elements. ' +
        'Please revise the policy to ensure least-privilege form of access',
    )
  }
}

function actionsOf(names: string): Set<string> {
  return new Set(names.split(/\s+/).map(name => `dynamodb:${name.toLowerCase()}`))
}
