import type { TableRecord } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import {
  attributeDefinitions,
  billingMode,
  globalSecondaryIndexUpdates,
  MISSING_TABLE_NAME,
  onDemandThroughput,
  provisionedThroughput,
  sseSpecification,
  streamSpecification,
  tableName,
  warmThroughput,
} from '../../../gateway/shape/common.ts'
import { boolean, enumeration, required, structure } from '../../../gateway/shape/shape.ts'
import { simpleSettings } from '../../../gateway/shape/simple-settings.ts'
import { replicationMode } from '../global-tables/global-table.ts'
import { regionPermissions } from '../global-tables/permissions.ts'
import { checkWithPeers, concernsPeers } from '../global-tables/region-actions.ts'
import { describeLive } from './describe.ts'
import { checkNewKey } from './encryption.ts'
import { findForControl } from './find.ts'
import { applyUpdate } from './update/apply.ts'
import { replicaUpdates, witnessUpdates } from './update/replica-updates.ts'
import { checkUpdateRequest, withoutEmpty } from './update/request.ts'
import { vectorIndexUpdates } from './vector-indexes.ts'

const input = structure({
  AttributeDefinitions: attributeDefinitions,
  TableName: required(tableName, MISSING_TABLE_NAME),
  BillingMode: billingMode,
  ProvisionedThroughput: provisionedThroughput,
  GlobalSecondaryIndexUpdates: globalSecondaryIndexUpdates,
  StreamSpecification: streamSpecification,
  SSESpecification: sseSpecification,
  ...simpleSettings,
  OnDemandThroughput: onDemandThroughput,
  WarmThroughput: warmThroughput,
  ReplicaUpdates: replicaUpdates,
  MultiRegionConsistency: enumeration(['EVENTUAL', 'STRONG']),
  GlobalTableWitnessUpdates: witnessUpdates,
  GlobalTableSettingsReplicationMode: replicationMode,
  DisassociationProtectionEnabled: boolean(),
  VectorIndexUpdates: vectorIndexUpdates,
})

/** Applies one kind of change at a time. The response mostly shows the old values, with status UPDATING. */
export const updateTable = operation({
  name: 'UpdateTable',
  kind: 'table',
  input,
  permissions: (input, resources, action) => [
    ...on(namedTable, 'shared')(input, resources, action),
    ...regionPermissions(input, resources),
  ],
  async handle(given, call) {
    const request = withoutEmpty(given)
    checkUpdateRequest(given, call)
    let shown: TableRecord = findForControl(call, given.TableName)
    await checkNewKey(shown, request.SSESpecification, call)
    if (concernsPeers(shown, request)) {
      // The request's own faults are reported before another region is asked.
      const latest = (await call.database.tables.latest(shown.name)) ?? shown
      applyUpdate(latest, request, { call, now: call.database.now() })
      await checkWithPeers(latest, request, call)
    }
    await call.database.tables.change(shown.name, (current, now) => {
      const change = applyUpdate(current, request, { call, now })
      shown = change.shown
      return change.record
    })
    const description = await describeLive(shown, call)
    const added = request.ReplicaUpdates?.find(({ Create }) => Create)?.Create?.RegionName
    if (added === undefined) return { TableDescription: description }
    // DynamoDB lists the new region only in later descriptions.
    const Replicas = description.Replicas?.filter(({ RegionName }) => RegionName !== added)
    return { TableDescription: { ...description, Replicas } }
  },
})
