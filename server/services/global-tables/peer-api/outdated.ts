/** What a region does when the call of a peer shows that it has gone back in time. */
import { OUTDATED_REGION } from '../../../cluster/state/regions.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import { dynamo } from '../../../data/model/errors.ts'
import { type Outdated, outdatedOf, withOutdated } from '../../../data/model/replication-group.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { PeerCall } from './operation.ts'

type Caller = { from: string; to: string; epoch?: number }

/** INV-W7: nothing is read from a region that may have deleted items. Errors: `OUTDATED_REGION`. */
export async function refuseIfTooOld(table: TableRecord, caller: Caller, call: PeerCall): Promise<void> {
  if (outdatedOf(table)?.kind !== 'too-old') {
    if (!(await call.epochs.isTooOld(caller.to, caller.from, caller.epoch ?? 0))) return
    await markOutdated(table, caller, call, { kind: 'too-old' })
  }
  throw dynamo(OUTDATED_REGION, `It runs from an older copy of the table ${table.name}.`)
}

export async function markOutdated(
  table: TableRecord,
  { from, to }: Caller,
  { server }: { server: Pick<PeerCall['server'], 'tables'> },
  outdated: Outdated,
) {
  await server.tables.change(qualifiedName(table), current => {
    const { group } = current
    if (group?.self !== to || group.outdated?.[from]?.kind === 'too-old') return current
    return { ...current, group: withOutdated(group, from, outdated) }
  })
}
