/** `GET /table-activity`: the current request rates of the account's tables, summed over all API servers. */

import { parseQualifiedName } from '../../../data/model/account.ts'
import { operation } from '../../../gateway/operation.ts'
import { READ_METRICS } from '../../../gateway/permissions/declare.ts'
import { structure } from '../../../gateway/shape/shape.ts'
import type { ClusterActivity } from '../../../telemetry/activity.ts'

export function tableActivityReport(read: () => Promise<ClusterActivity>) {
  return operation({
    name: 'TableActivity',
    kind: 'control',
    http: { path: '/table-activity' },
    input: structure({}),
    permissions: () => [READ_METRICS],
    async handle(_, call) {
      const { servers, tables } = await read()
      const own = [...tables].flatMap(([qualified, figures]) => {
        const { account, name } = parseQualifiedName(qualified)
        return account === call.account ? [{ name, figures }] : []
      })
      return { servers, tables: own }
    },
  })
}
