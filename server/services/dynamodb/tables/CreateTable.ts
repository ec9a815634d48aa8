import { tableName } from '../../../data/model/arn.ts'
import { operation } from '../../../gateway/operation.ts'
import { requestTags } from '../../../gateway/permissions/declare.ts'
import {
  attributeDefinitions,
  billingMode,
  globalSecondaryIndexes,
  keySchema,
  localSecondaryIndexes,
  MISSING_TABLE_NAME,
  newTableName,
  onDemandThroughput,
  provisionedThroughput,
  sseSpecification,
  streamSpecification,
  tags,
  warmThroughput,
} from '../../../gateway/shape/common.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { simpleSettings } from '../../../gateway/shape/simple-settings.ts'
import { replicationMode } from '../global-tables/global-table.ts'
import { defineTable } from './define.ts'
import { describeCreated } from './describe.ts'
import { refuse } from './unsupported.ts'
import { vectorIndexes } from './vector-indexes.ts'

const input = structure(
  {
    AttributeDefinitions: attributeDefinitions,
    TableName: required(newTableName, MISSING_TABLE_NAME),
    BillingMode: billingMode,
    ProvisionedThroughput: provisionedThroughput,
    KeySchema: keySchema,
    GlobalSecondaryIndexes: globalSecondaryIndexes,
    LocalSecondaryIndexes: localSecondaryIndexes,
    StreamSpecification: streamSpecification,
    SSESpecification: sseSpecification,
    Tags: tags,
    ...simpleSettings,
    WarmThroughput: warmThroughput,
    OnDemandThroughput: onDemandThroughput,
    ResourcePolicy: string(),
    GlobalTableSourceArn: string(),
    GlobalTableSettingsReplicationMode: replicationMode,
    VectorIndexes: vectorIndexes,
  },
  { alone: 'TableName' },
)

/** The response shows the table in status CREATING. */
export const createTable = operation({
  name: 'CreateTable',
  kind: 'table',
  input,
  permissions: (input, resources) => {
    const common = { resource: resources.plain(input.TableName), keys: requestTags(input.Tags) }
    const permissions = [{ ...common, action: 'dynamodb:CreateTable' }]
    if (input.Tags?.length) permissions.push({ ...common, action: 'dynamodb:TagResource' })
    if (input.ResourcePolicy === undefined) return permissions
    const newPolicy = { document: input.ResourcePolicy, mayLockOut: true }
    return [...permissions, { ...common, action: 'dynamodb:PutResourcePolicy', newPolicy }]
  },
  async handle({ TableName, GlobalTableSourceArn, ...request }, call) {
    refuse({ GlobalTableSourceArn })
    const record = defineTable(tableName(call, TableName), request, call)
    return { TableDescription: describeCreated(await call.database.tables.create(record), request, call) }
  },
})
