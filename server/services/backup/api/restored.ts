/** Builds the record of a restored table from its source and the request's overrides. */

import { isDeepStrictEqual } from 'node:util'
import { accountOf } from '../../../data/model/account.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import { INITIAL_PLAIN_VALUES } from '../../../data/model/simple-settings.ts'
import type {
  Filling,
  GlobalIndexRecord,
  LocalIndexRecord,
  OnDemandThroughput,
  ProvisionedThroughput,
  TableRecord,
} from '../../../data/model/table.ts'
import { definedNames, secondaryIndexesOf, vectorIndexesOf } from '../../../data/model/table.ts'
import {
  billingMode,
  globalSecondaryIndexes,
  localSecondaryIndexes,
  onDemandThroughput,
  provisionedThroughput,
  sseSpecification,
} from '../../../gateway/shape/common.ts'
import { checkKeyAccess, defineEncryption } from '../../dynamodb/tables/encryption.ts'
import { checkNames } from '../../dynamodb/tables/indexes.ts'
import { CEILINGS, defaultWarmThroughput, effectiveCeilings } from '../../dynamodb/tables/on-demand.ts'
import { defineProjection, sortedProjection } from '../../dynamodb/tables/projection.ts'
import type {
  BillingMode,
  EncryptionRequest,
  GlobalIndexRequest,
  LocalIndexRequest,
  ThroughputRequest,
  VectorIndexRequest,
} from '../../dynamodb/tables/request.ts'
import { checkBounds, checkMaximum, NO_THROUGHPUT, provisioned } from '../../dynamodb/tables/throughput.ts'
import { checkVectorIndexes, vectorIndexes, vectorIndexInfo } from '../../dynamodb/tables/vector-indexes.ts'
import type { BackupCall } from '../services.ts'

const NOT_ON_DEMAND = 'Cannot override ProvisionedThroughput if BillingMode is overridden to PAY_PER_REQUEST'

/** Members that both kinds of restore have. */
export const overrides = {
  BillingModeOverride: billingMode,
  GlobalSecondaryIndexOverride: globalSecondaryIndexes,
  LocalSecondaryIndexOverride: localSecondaryIndexes,
  ProvisionedThroughputOverride: provisionedThroughput,
  OnDemandThroughputOverride: onDemandThroughput,
  SSESpecificationOverride: sseSpecification,
  VectorIndexOverride: vectorIndexes,
}

export type Overrides = {
  BillingModeOverride?: BillingMode
  GlobalSecondaryIndexOverride?: GlobalIndexRequest[]
  LocalSecondaryIndexOverride?: LocalIndexRequest[]
  ProvisionedThroughputOverride?: ThroughputRequest
  OnDemandThroughputOverride?: OnDemandThroughput
  SSESpecificationOverride?: EncryptionRequest
  VectorIndexOverride?: VectorIndexRequest[]
}

/** Errors: ValidationException. */
export function refuseWarmThroughput({ GlobalSecondaryIndexOverride: indexes }: Overrides, operation: string): void {
  if (!indexes?.some(index => index.WarmThroughput)) return
  throw invalidParameter(`WarmThroughput is not supported on Global Secondary Indexes via ${operation}`)
}

/** Returns the record in status CREATING, without partitions. Errors: ValidationException, LimitExceededException. */
export function defineRestored(
  name: string,
  source: TableRecord,
  request: Overrides,
  filling: Filling,
  call: BackupCall,
): TableRecord {
  checkKeyAccess(source, call)
  const now = call.database.now()
  const mode = request.BillingModeOverride ?? source.billingMode
  const throughput = restoredThroughput(source, mode, request, call)
  const localIndexes = restoredLocals(source, request.LocalSecondaryIndexOverride, call)
  const globalIndexes = restoredGlobals(source, request.GlobalSecondaryIndexOverride, mode, throughput, call)
  globalIndexes.push(...restoredVectors(source, request.VectorIndexOverride, call))
  checkNames([...localIndexes, ...globalIndexes].map(index => ({ IndexName: index.name })))
  checkVectorIndexes({ ...source, globalIndexes, billingMode: mode }, vectorIndexesOf(source).length)
  const keys = [source, ...localIndexes, ...globalIndexes].flatMap(definedNames)
  const ceilings = request.OnDemandThroughputOverride
  checkCeilingOverride(ceilings, mode)
  const kept = mode === 'PAY_PER_REQUEST' ? source.onDemandThroughput : undefined
  return {
    id: call.database.uuid(),
    name,
    status: 'CREATING',
    createdAt: now,
    attributeDefinitions: source.attributeDefinitions.filter(definition => keys.includes(definition.AttributeName)),
    keySchema: source.keySchema,
    localIndexes,
    globalIndexes,
    billingMode: mode,
    lastUpdateToPayPerRequest: mode === 'PAY_PER_REQUEST' ? now : undefined,
    throughput,
    onDemandThroughput: ceilings ? effectiveCeilings(ceilings) : kept,
    warmThroughput: defaultWarmThroughput(mode, throughput),
    ...INITIAL_PLAIN_VALUES,
    ...restoredKeys(source, request.SSESpecificationOverride, call),
    tags: [],
    strictStartKeys: true,
    partitions: [],
    filling,
  }
}

/** A copy in another account gets that account's default key in place of the source's key, and not the source's salt. */
function restoredKeys(
  source: TableRecord,
  requested: EncryptionRequest | undefined,
  call: BackupCall,
): Pick<TableRecord, 'sse' | 'keySalt'> {
  if (accountOf(source) !== call.account)
    return { sse: defineEncryption(requested ?? (source.sse && { Enabled: true }), call) }
  return { sse: requested ? defineEncryption(requested, call) : source.sse, keySalt: source.keySalt }
}

function restoredThroughput(
  source: TableRecord,
  mode: BillingMode,
  { BillingModeOverride, ProvisionedThroughputOverride: requested }: Overrides,
  call: BackupCall,
): ProvisionedThroughput {
  if (requested && mode !== 'PROVISIONED') {
    throw invalid(
      BillingModeOverride ? NOT_ON_DEMAND : 'Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED',
    )
  }
  if (!requested && BillingModeOverride === 'PROVISIONED') {
    throw invalid('Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED')
  }
  if (requested) {
    checkBounds(requested)
    checkMaximum(requested, call)
    return provisioned(requested)
  }
  return mode === 'PROVISIONED' ? unitsOf(source.throughput) : NO_THROUGHPUT
}

function restoredLocals(
  source: TableRecord,
  wanted: LocalIndexRequest[] | undefined,
  call: BackupCall,
): LocalIndexRecord[] {
  const kept = wanted ? matching(source.localIndexes, wanted) : source.localIndexes
  return kept.map(index => ({ ...index, id: call.database.uuid() }))
}

/** In a provisioned table, an index that was on demand and has no override gets that of the table. */
function restoredGlobals(
  source: TableRecord,
  wanted: GlobalIndexRequest[] | undefined,
  mode: BillingMode,
  table: ProvisionedThroughput,
  call: BackupCall,
): GlobalIndexRecord[] {
  const live = secondaryIndexesOf(source).filter(index => index.status !== 'DELETING')
  return (wanted ? matching(live, wanted) : live).map(({ name, keySchema, projection, ...index }, i) => {
    const request = wanted?.[i]
    if (request) checkIndexThroughput(request, mode, call)
    const own = request?.ProvisionedThroughput ? provisioned(request.ProvisionedThroughput) : unitsOf(index.throughput)
    const throughput = mode === 'PROVISIONED' ? (own.read > 0 ? own : table) : NO_THROUGHPUT
    const ceilings = request?.OnDemandThroughput
    checkCeilingOverride(ceilings, mode)
    const kept = mode === 'PAY_PER_REQUEST' ? index.onDemandThroughput : undefined
    return {
      id: call.database.uuid(),
      name,
      status: 'CREATING',
      keySchema,
      projection,
      throughput,
      onDemandThroughput: ceilings ? effectiveCeilings(ceilings) : kept,
      warmThroughput: defaultWarmThroughput(mode, throughput),
      partitions: [],
    }
  })
}

function restoredVectors(
  source: TableRecord,
  wanted: VectorIndexRequest[] | undefined,
  call: BackupCall,
): GlobalIndexRecord[] {
  const live = vectorIndexesOf(source).filter(index => index.status !== 'DELETING')
  checkNames(wanted ?? [])
  const kept = wanted?.map(request => {
    const definition = {
      ...request,
      SearchSchema: request.SearchSchema,
      Projection: defineProjection(request.Projection),
    }
    const found = live.find(index => isDeepStrictEqual(vectorIndexInfo(index), definition))
    if (!found) throw noMatch(request.IndexName)
    return found
  })
  return (kept ?? live).map(({ backfilling: _, ...index }) => ({
    ...index,
    id: call.database.uuid(),
    status: 'CREATING',
    partitions: [],
  }))
}

function checkIndexThroughput(
  { IndexName, ProvisionedThroughput }: GlobalIndexRequest,
  mode: BillingMode,
  call: BackupCall,
): void {
  if (mode === 'PROVISIONED' && !ProvisionedThroughput)
    throw invalid(`Must specify provisioned throughput for index ${IndexName}`)
  if (mode !== 'PROVISIONED' && ProvisionedThroughput) throw invalid(`${NOT_ON_DEMAND} for index ${IndexName}`)
  if (ProvisionedThroughput) checkMaximum(ProvisionedThroughput, call)
}

function checkCeilingOverride(ceilings: OnDemandThroughput | undefined, mode: BillingMode): void {
  for (const member of CEILINGS) {
    const units = ceilings?.[member]
    if (units === undefined) continue
    if (mode === 'PROVISIONED')
      throw invalid(`Cannot override ${member} for OnDemandThroughput unless BillingModeOverride is PAY_PER_REQUEST`)
    // The value -1 removes a maximum of the source.
    if (units < 1 && units !== -1) throw invalid(`Requested ${member} for OnDemandThroughput is outside of valid range`)
  }
}

/**
 * Returns a different index of the source for each request, under the requested name.
 * Errors: ValidationException if none is left that has the same keys and projection.
 */
function matching<I extends LocalIndexRecord>(indexes: I[], requests: LocalIndexRequest[]): I[] {
  const left = new Set(indexes)
  return requests.map(({ IndexName: name, KeySchema, Projection }) => {
    const wanted = [KeySchema, sortedProjection(defineProjection(Projection))]
    const alike = [...left].filter(index =>
      isDeepStrictEqual([index.keySchema, sortedProjection(index.projection)], wanted),
    )
    const found = alike.find(index => index.name === name) ?? alike[0]
    if (!found) throw noMatch(name)
    left.delete(found)
    return { ...found, name }
  })
}

function invalid(problem: string): Error {
  return validation(`Invalid Request: ${problem}`)
}

function noMatch(name: string): Error {
  return invalid(
    `Index ${name} does not match a secondary index that existed in the source table and cannot be created during the restore operation`,
  )
}

function unitsOf({ read, write }: ProvisionedThroughput): ProvisionedThroughput {
  return { read, write }
}
