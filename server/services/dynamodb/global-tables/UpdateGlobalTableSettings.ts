/** This operation knows only global tables of version 2017.11.29, so none is ever found. */

import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { billingMode, indexName } from '../../../gateway/shape/common.ts'
import { list, long, required, structure } from '../../../gateway/shape/shape.ts'
import {
  autoScaling,
  globalSettingsNotFound,
  globalTableName,
  namedGlobalTable,
  replicaSettings,
} from './global-table.ts'

const indexSettings = list(
  structure(
    {
      IndexName: required(indexName),
      ProvisionedWriteCapacityUnits: long({ min: 1 }),
      ProvisionedWriteCapacityAutoScalingSettingsUpdate: autoScaling,
    },
    { name: 'GlobalTableGlobalSecondaryIndexSettingsUpdate' },
  ),
  { min: 1, max: 20 },
)

export const updateGlobalTableSettings = operation({
  name: 'UpdateGlobalTableSettings',
  kind: 'table',
  input: structure({
    GlobalTableName: required(globalTableName),
    GlobalTableBillingMode: billingMode,
    GlobalTableProvisionedWriteCapacityUnits: long({ min: 1 }),
    GlobalTableProvisionedWriteCapacityAutoScalingSettingsUpdate: autoScaling,
    GlobalTableGlobalSecondaryIndexSettingsUpdate: indexSettings,
    ReplicaSettingsUpdate: replicaSettings,
  }),
  permissions: on(namedGlobalTable),
  handle({ GlobalTableName }) {
    throw globalSettingsNotFound(GlobalTableName)
  },
})
