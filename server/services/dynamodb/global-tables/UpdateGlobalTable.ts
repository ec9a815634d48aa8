/** Refuses every change, because global tables of version 2017.11.29 cannot exist. */

import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { list, required, structure } from '../../../gateway/shape/shape.ts'
import {
  globalTableName,
  globalTableNotFound,
  namedGlobalTable,
  regionName,
  versionNotSupported,
} from './global-table.ts'

const replicaUpdates = list(
  structure(
    {
      Create: structure({ RegionName: required(regionName) }, { name: 'CreateReplicaAction' }),
      Delete: structure({ RegionName: required(regionName) }, { name: 'DeleteReplicaAction' }),
    },
    { name: 'ReplicaUpdate' },
  ),
)

export const updateGlobalTable = operation({
  name: 'UpdateGlobalTable',
  kind: 'table',
  input: structure({ GlobalTableName: required(globalTableName), ReplicaUpdates: required(replicaUpdates) }),
  permissions: on(namedGlobalTable),
  handle({ GlobalTableName, ReplicaUpdates }) {
    if (ReplicaUpdates.length === 0) throw validation('One or more parameter values were invalid')
    if (ReplicaUpdates.some(update => update.Create)) throw versionNotSupported()
    throw globalTableNotFound(GlobalTableName)
  },
})
