/** Builds the record of a restored table from its source and the request's overrides. */

import { isDeepStrictEqual } from 'node:util'
import { validation } from '../../../data/model/errors.ts'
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
import { checkCeilings, defaultWarmThroughput, effectiveCeilings } from '../../dynamodb/tables/on-demand.ts'
import { defineProjection } from '../../dynamodb/tables/projection.ts'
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

/** Returns the record in status CREATING, without partitions. @throws ValidationException, LimitExceededException */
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
  checkVectorIndexes({ ...source, globalIndexes, billingMode: mode })
  const keys = [source, ...localIndexes, ...globalIndexes].flatMap(definedNames)
  const ceilings = request.OnDemandThroughputOverride
  checkCeilings(ceilings, mode, {}, 'CreateTable')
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
    deletionProtection: false,
    sse: request.SSESpecificationOverride ? defineEncryption(request.SSESpecificationOverride, call) : source.sse,
    keySalt: source.keySalt,
    tags: [],
    strictStartKeys: true,
    partitions: [],
    filling,
  }
}

function restoredThroughput(
  source: TableRecord,
  mode: BillingMode,
  { BillingModeOverride, ProvisionedThroughputOverride: requested }: Overrides,
  call: BackupCall,
): ProvisionedThroughput {
  if (requested && mode !== 'PROVISIONED') {
    throw validation('Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED')
  }
  if (!requested && BillingModeOverride === 'PROVISIONED') {
    throw validation('Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED')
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
  const kept = wanted ? wanted.map(request => matching(source.localIndexes, request)) : source.localIndexes
  return kept.map(index => ({ ...index, id: call.database.uuid() }))
}

/** In a provisioned table, an index without its own throughput gets that of the table. */
function restoredGlobals(
  source: TableRecord,
  wanted: GlobalIndexRequest[] | undefined,
  mode: BillingMode,
  table: ProvisionedThroughput,
  call: BackupCall,
): GlobalIndexRecord[] {
  const live = secondaryIndexesOf(source).filter(index => index.status !== 'DELETING')
  const requests = wanted ?? live.map(() => undefined)
  return requests.map((request, i) => {
    const { name, keySchema, projection, ...index } = request ? matching(live, request) : live[i]!
    const own = request?.ProvisionedThroughput ? provisioned(request.ProvisionedThroughput) : unitsOf(index.throughput)
    const throughput = mode === 'PROVISIONED' ? (own.read > 0 ? own : table) : NO_THROUGHPUT
    const ceilings = request?.OnDemandThroughput
    checkCeilings(ceilings, mode, { index: name }, 'CreateTable')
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

/** @throws ValidationException if the source has no such index */
function matching<I extends LocalIndexRecord>(indexes: I[], request: LocalIndexRequest): I {
  const projection = defineProjection(request.Projection)
  const found = indexes.find(
    index =>
      index.name === request.IndexName &&
      isDeepStrictEqual(index.keySchema, request.KeySchema) &&
      isDeepStrictEqual(index.projection, projection),
  )
  if (found) return found
  throw noMatch(request.IndexName)
}

function noMatch(name: string): Error {
  return validation(
    `Index ${name} does not match a secondary index that existed in the source table and cannot be created during the restore operation`,
  )
}

function unitsOf({ read, write }: ProvisionedThroughput): ProvisionedThroughput {
  return { read, write }
}
