/** Validates a CreateTable request and builds the table's record. */

import { validation } from '../../../data/model/errors.ts'
import { INITIAL_PLAIN_VALUES, plainValuesOfRequest } from '../../../data/model/simple-settings.ts'
import {
  definedNames,
  type GlobalIndexRecord,
  type LocalIndexRecord,
  type TableRecord,
} from '../../../data/model/table.ts'
import type { Call } from '../../../gateway/operation.ts'
import { checkGrants } from '../../../gateway/permissions/grants.ts'
import { canonicalPolicy } from '../../../gateway/permissions/policy-document.ts'
import { nextRevision } from '../policies/resource.ts'
import { checkKeysTag, defineEncryption } from './encryption.ts'
import { checkNames, defineGlobalIndexes, defineLocalIndexes } from './indexes.ts'
import { checkAllUsed, checkDefinitions, checkSimpleKey } from './keys.ts'
import { checkCeilings, defaultWarmThroughput, effectiveCeilings, warm } from './on-demand.ts'
import { checkNonKeyAttributes } from './projection.ts'
import type { CreateRequest } from './request.ts'
import { defineStream } from './stream.ts'
import { checkTags, mergeTags } from './tags.ts'
import { checkBilling, checkMaximum, NO_THROUGHPUT, provisioned } from './throughput.ts'
import { checkReplicationMode } from './update/replica-updates.ts'
import { checkVectorIndexes, defineVectorIndex } from './vector-indexes.ts'

type Keys = Pick<TableRecord, 'attributeDefinitions' | 'keySchema'>
type Indexes = { localIndexes: LocalIndexRecord[]; globalIndexes: GlobalIndexRecord[] }

/**
 * Returns the record in status CREATING, without partitions. Rules are checked in DynamoDB's order.
 * Errors: ValidationException, LimitExceededException.
 */
export function defineTable(name: string, request: CreateRequest, call: Call): TableRecord {
  checkTags(request.Tags ?? [])
  checkBilling(request.BillingMode ?? 'PROVISIONED', request.ProvisionedThroughput)
  const keys = defineKeys(request)
  const indexes = defineIndexes(request, keys, call)
  checkAllUsed(keys.attributeDefinitions, keys.keySchema, indexedNames(indexes))
  const now = call.database.now()
  const stream = defineStream(request.StreamSpecification, now, call.streams.list(name).at(-1)?.label)
  checkKeysTag(request, call)
  return {
    id: call.database.uuid(),
    name,
    status: 'CREATING',
    createdAt: now,
    ...keys,
    ...indexes,
    ...stream,
    sse: defineEncryption(request.SSESpecification, call),
    ...defineThroughput(request, call, now),
    tableClass: request.TableClass && { class: request.TableClass, updates: [] },
    ...INITIAL_PLAIN_VALUES,
    ...plainValuesOfRequest(request),
    tags: mergeTags([], request.Tags ?? []),
    resourcePolicy: definePolicy(request.ResourcePolicy, now),
    replicationMode: checkReplicationMode(request),
    strictStartKeys: true,
    partitions: [],
  }
}

function defineKeys(request: CreateRequest): Keys {
  const { AttributeDefinitions, KeySchema } = request
  if (KeySchema === undefined) throw missing('keySchema')
  if (AttributeDefinitions === undefined) throw missing('attributeDefinitions')
  checkDefinitions(AttributeDefinitions, KeySchema)
  checkSimpleKey(KeySchema, AttributeDefinitions)
  return { attributeDefinitions: AttributeDefinitions, keySchema: KeySchema }
}

/** Returns undefined for a table without indexes. */
function indexedNames({ localIndexes, globalIndexes }: Indexes): string[] | undefined {
  const indexes = [...localIndexes, ...globalIndexes]
  return indexes.length === 0 ? undefined : indexes.flatMap(definedNames)
}

function defineIndexes(request: CreateRequest, { attributeDefinitions, keySchema }: Keys, call: Call): Indexes {
  const context = {
    definitions: attributeDefinitions,
    billingMode: request.BillingMode ?? 'PROVISIONED',
    call,
    uuid: () => call.database.uuid(),
  }
  const localIndexes = defineLocalIndexes(request.LocalSecondaryIndexes, keySchema, context)
  const globalIndexes = defineGlobalIndexes(request.GlobalSecondaryIndexes, localIndexes, context)
  for (const index of request.VectorIndexes ?? []) {
    globalIndexes.push(defineVectorIndex(index, attributeDefinitions, context.uuid()))
    checkNames([...localIndexes, ...globalIndexes].map(({ name }) => ({ IndexName: name })))
    checkVectorIndexes({ globalIndexes, billingMode: context.billingMode, attributeDefinitions })
  }
  checkNonKeyAttributes([...localIndexes, ...globalIndexes])
  return { localIndexes, globalIndexes }
}

function defineThroughput(request: CreateRequest, call: Call, now: number) {
  const { BillingMode = 'PROVISIONED', ProvisionedThroughput, OnDemandThroughput, WarmThroughput } = request
  checkCeilings(OnDemandThroughput, BillingMode, {}, 'CreateTable')
  if (ProvisionedThroughput) checkMaximum(ProvisionedThroughput, call)
  const throughput = ProvisionedThroughput ? provisioned(ProvisionedThroughput) : NO_THROUGHPUT
  return {
    billingMode: BillingMode,
    lastUpdateToPayPerRequest: BillingMode === 'PAY_PER_REQUEST' ? now : undefined,
    throughput,
    onDemandThroughput: effectiveCeilings(OnDemandThroughput),
    warmThroughput: warm(defaultWarmThroughput(BillingMode, throughput), WarmThroughput, BillingMode, {}),
  }
}

function definePolicy(text: string | undefined, now: number): TableRecord['resourcePolicy'] {
  if (text === undefined) return undefined
  const document = canonicalPolicy(text)
  checkGrants(document, 'table')
  return { document, revisionId: nextRevision(undefined, now) }
}

/** The API model marks the member as optional, because a global table inherits it from its source. */
function missing(member: string) {
  return validation(
    `1 validation error detected: Value null at '${member}' failed to satisfy constraint: Member must not be null`,
  )
}
