/** Runs the checks of an UpdateTable request that need no table, such as which changes may be combined. */

import { type DynamoError, invalidParameter, validation } from '../../../../data/model/errors.ts'
import { collect, SIMPLE_SETTINGS, type SimpleMember } from '../../../../data/model/simple-settings.ts'
import type { Call } from '../../../../gateway/operation.ts'
import { defineEncryption } from '../encryption.ts'
import { checkGlobalIndex } from '../indexes.ts'
import { duplicate } from '../keys.ts'
import { subscriberLimit } from '../limits.ts'
import type { IndexUpdateRequest, StreamRequest, UpdateRequest } from '../request.ts'
import { checkBounds } from '../throughput.ts'
import { checkReplicaUpdates } from './replica-updates.ts'

const CHANGES = [
  'ProvisionedThroughput',
  'BillingMode',
  'StreamSpecification',
  'GlobalSecondaryIndexUpdates',
  'VectorIndexUpdates',
  'SSESpecification',
  'ReplicaUpdates',
  ...SIMPLE_SETTINGS.map(({ member }) => member),
  'OnDemandThroughput',
  'WarmThroughput',
  'GlobalTableSettingsReplicationMode',
  'DisassociationProtectionEnabled',
] as const

/** These changes must be alone in a request. They are listed in order of precedence, with their names in the error. */
const EXCLUSIVE_CHANGES = {
  ReplicaUpdates: 'Replica modification',
  SSESpecification: 'Server-Side Encryption modification',
  ...collect<Record<SimpleMember, string>>(SIMPLE_SETTINGS, 'member', ({ change }) => change),
  WarmThroughput: 'WarmThroughput',
  DisassociationProtectionEnabled: 'DisassociationProtection modification',
} as const

/** The error for an empty request lists these names, some of which are internal to DynamoDB. */
const CHOICES = [
  'ProvisionedThroughput',
  'BillingMode',
  'UpdateStreamEnabled',
  'GlobalSecondaryIndexUpdates',
  'SSESpecification',
  'ReplicaUpdates',
  'MultiAccountReplicaReady',
  'ReplicaTransitRoleArn',
  'MultiRegionConsistency',
  'DeletionProtectionEnabled',
  'OnDemandThroughput',
  'WarmThroughput',
]

/** Removes members that request nothing: an empty list of updates, or limits without a number. */
export function withoutEmpty(request: UpdateRequest): UpdateRequest {
  const { GlobalSecondaryIndexUpdates: updates, OnDemandThroughput, WarmThroughput } = request
  return {
    ...request,
    GlobalSecondaryIndexUpdates: updates?.length === 0 ? undefined : updates,
    VectorIndexUpdates: request.VectorIndexUpdates?.length === 0 ? undefined : request.VectorIndexUpdates,
    OnDemandThroughput: isEmpty(OnDemandThroughput) ? undefined : OnDemandThroughput,
    WarmThroughput: isEmpty(WarmThroughput) ? undefined : WarmThroughput,
  }
}

/** Errors: ValidationException; LimitExceededException for several indexes at once. */
export function checkUpdateRequest(given: UpdateRequest, call: Call): void {
  const request = withoutEmpty(given)
  checkTogether(request)
  if (given.GlobalSecondaryIndexUpdates?.length === 0)
    throw invalidParameter('List of GlobalSecondaryIndexUpdates is empty')
  checkThroughput(request)
  if (request.StreamSpecification) checkStream(request.StreamSpecification)
  checkIndexUpdates(request)
  checkReplicaUpdates(request)
  defineEncryption(request.SSESpecification, call)
}

/** Tells whether the update creates or deletes an index. */
export function isOnline(update: IndexUpdateRequest): boolean {
  return update.Create !== undefined || update.Delete !== undefined
}

function checkTogether(request: UpdateRequest): void {
  const given = CHANGES.filter(member => request[member] !== undefined)
  if (given.length === 0) throw nothingGiven(request)
  if (given.length > 1) checkExclusive(request)
  if (request.OnDemandThroughput && given.some(member => member !== 'OnDemandThroughput' && member !== 'BillingMode')) {
    throw invalidParameter('OnDemandThroughput can only be combined with BillingMode in an UpdateTable request')
  }
  const online = request.VectorIndexUpdates !== undefined || request.GlobalSecondaryIndexUpdates?.some(isOnline)
  const stream = request.StreamSpecification !== undefined
  const throughput = request.ProvisionedThroughput !== undefined
  if (stream && (throughput || request.BillingMode === 'PROVISIONED')) {
    throw invalidParameter('You cannot modify stream status while updating table IOPS')
  }
  if (stream && request.GlobalSecondaryIndexUpdates?.some(({ Update }) => !isEmpty(Update?.WarmThroughput))) {
    throw invalidParameter('WarmThroughput must be the only operation in the request')
  }
  if (online && throughput) throw invalidParameter('You cannot create or delete index while updating table IOPS')
  if (online && stream) throw invalidParameter('You cannot create or delete index while changing stream status')
}

/** Errors: ValidationException if one of several changes has to be the only one. */
function checkExclusive(request: UpdateRequest): void {
  const exclusive = (Object.keys(EXCLUSIVE_CHANGES) as (keyof typeof EXCLUSIVE_CHANGES)[]).find(
    member => request[member] !== undefined,
  )
  if (exclusive === undefined) return
  if (exclusive === 'ReplicaUpdates' && request.MultiRegionConsistency === 'STRONG') {
    throw invalidParameter('Requests that modify replicas or witnesses must not also modify other fields')
  }
  if (exclusive === 'WarmThroughput' && request.GlobalSecondaryIndexUpdates?.some(update => update.Create)) {
    throw invalidParameter('Create global secondary index cannot be specified when updating WarmThroughput')
  }
  throw invalidParameter(`${EXCLUSIVE_CHANGES[exclusive]} must be the only operation in the request`)
}

/** MultiRegionConsistency alone is not a change. If it was given, the message does not list it. */
function nothingGiven({ MultiRegionConsistency }: UpdateRequest): DynamoError {
  const choices = CHOICES.filter(choice => choice !== 'MultiRegionConsistency' || MultiRegionConsistency === undefined)
  return validation(`At least one of ${choices.join(', ')} or TableClass is required`)
}

function checkThroughput({ BillingMode, ProvisionedThroughput }: UpdateRequest): void {
  if (BillingMode === 'PROVISIONED' && !ProvisionedThroughput) {
    throw invalidParameter('ProvisionedThroughput must be specified when BillingMode is PROVISIONED')
  }
  if (BillingMode === 'PAY_PER_REQUEST' && ProvisionedThroughput) {
    throw invalidParameter('ProvisionedThroughput cannot be specified when BillingMode is PAY_PER_REQUEST')
  }
  if (ProvisionedThroughput) checkBounds(ProvisionedThroughput)
}

function checkStream({ StreamEnabled, StreamViewType }: StreamRequest): void {
  if (StreamEnabled && StreamViewType === undefined) {
    throw invalidParameter('If stream is being enabled then UpdateViewType is required')
  }
  if (!StreamEnabled && StreamViewType !== undefined) {
    throw invalidParameter('If stream is being disabled, then UpdateViewType must not be specified')
  }
}

function checkIndexUpdates(request: UpdateRequest): void {
  const { GlobalSecondaryIndexUpdates: updates = [], VectorIndexUpdates = [], AttributeDefinitions } = request
  if (VectorIndexUpdates.some(({ Create, Delete }) => !Create === !Delete))
    throw invalidParameter('Exactly one of VectorIndexUpdate.Create and VectorIndexUpdate.Delete must be specified')
  const names = updates.map(update => nameOf(update))
  const twice = duplicate(names)
  if (twice !== undefined) {
    throw invalidParameter(
      `Only one global secondary index update per index is allowed simultaneously. Index: ${twice}`,
    )
  }
  for (const { Create, Update } of updates) {
    if (Update?.ProvisionedThroughput) checkBounds(Update.ProvisionedThroughput)
    if (!Create) continue
    if (!AttributeDefinitions)
      throw invalidParameter(`AttributeDefinitions is not specified for index: ${Create.IndexName}`)
    checkGlobalIndex(Create, AttributeDefinitions)
    if (Create.ProvisionedThroughput) checkBounds(Create.ProvisionedThroughput)
  }
  if (updates.filter(isOnline).length + VectorIndexUpdates.length > 1) throw onlyOneOnline()
}

export function onlyOneOnline() {
  return subscriberLimit('Only 1 online index can be created or deleted simultaneously per table')
}

function nameOf({ Create, Update, Delete }: IndexUpdateRequest): string {
  const [action, ...more] = [Create, Update, Delete].filter(action => action !== undefined)
  if (!action) {
    throw invalidParameter(
      'One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, GlobalSecondaryIndexUpdate.Delete must not be null',
    )
  }
  if (more.length > 0) {
    throw invalidParameter('Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object')
  }
  return action.IndexName
}

function isEmpty(members: object | undefined): boolean {
  return members === undefined || Object.values(members).every(value => value === undefined)
}
