/** `GET /table-replicas?table=T`: what this region receives from a table's other regions. The console shows it. */
import { peerStatuses, replicationProblems } from '../../cluster/controller/replication-status.ts'
import { progressKey, type RegionProgress } from '../../cluster/state/regions.ts'
import { operation } from '../../gateway/operation.ts'
import { READ_METRICS } from '../../gateway/permissions/declare.ts'
import type { Server } from '../../gateway/service.ts'
import { tableName } from '../../gateway/shape/common.ts'
import { required, structure } from '../../gateway/shape/shape.ts'
import { findForControl } from '../dynamodb/tables/find.ts'

export function regionsPage({ metadata, regions, clock }: Server) {
  return operation({
    name: 'TableReplicas',
    kind: 'control',
    http: { path: '/table-replicas' },
    input: structure({ table: required(tableName) }),
    permissions: () => [READ_METRICS],
    async handle(input, call) {
      const table = findForControl(call, input.table)
      const entry = table.group && (await metadata.get(progressKey(table.group.self)))
      const progress = entry && (JSON.parse(entry.value) as RegionProgress)
      return {
        regions: regions.names(),
        peers: peerStatuses(table, progress),
        problems: replicationProblems(table, progress, clock.now()),
      }
    },
  })
}
