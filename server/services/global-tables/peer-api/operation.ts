/** What the operations between regions share. The protocol has already verified `fromRegion`. */

import type { PartitionEnds } from '../../../cluster/consumers/partition-ends.ts'
import { DynamoError, internalServerError, resourceNotFound } from '../../../data/model/errors.ts'
import { getOwn } from '../../../data/model/item.ts'
import { isGlobal, isGone } from '../../../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../../../data/model/table.ts'
import { type Answer, operation, type RequestContext } from '../../../gateway/operation.ts'
import type { Server } from '../../../gateway/service.ts'
import type { Epochs } from '../epochs.ts'
import { MESSAGES, type MessageName } from '../messages.ts'
import type { Request } from '../peer-client.ts'

export type PeerCall = { server: Server; ends: PartitionEnds; epochs: Epochs; context: RequestContext }

type Address = Pick<Request<'Exchange'>, 'fromRegion' | 'account' | 'table' | 'from' | 'to'>

export function peerOperation<Name extends MessageName>(
  name: Name,
  handle: (request: Request<Name>, call: PeerCall) => Answer | Promise<Answer>,
) {
  return operation({
    name,
    kind: 'control',
    input: MESSAGES[name].request,
    isPublic: () => true,
    permissions: 'handler',
    async handle(request, call: PeerCall) {
      try {
        return await handle(request as Request<Name>, call)
      } catch (error) {
        // The caller reports the cause to its administrator.
        throw error instanceof DynamoError ? error : internalServerError((error as Error).message)
      }
    },
  })
}

/** Returns the caller's entry in the table's group, if it has named this region's member ID. */
export function callerIn(table: TableRecord | undefined, { fromRegion, from, to }: Address) {
  const caller = table?.group?.self === to ? getOwn(table.group.members, from) : undefined
  return caller?.region === fromRegion ? caller : undefined
}

/** INV-W4: a region reaches only the tables in whose group it is a member. */
export function sharedTable({ tables }: Server, address: Address): GlobalTable | undefined {
  const table = tables.findIn(address.account, address.table)
  const caller = callerIn(table, address)
  return table && caller && !isGone(caller) && isGlobal(table) ? table : undefined
}

/** Errors: ResourceNotFoundException. */
export function findSharedTable(server: Server, address: Address): GlobalTable {
  const table = sharedTable(server, address)
  if (!table) throw notShared(address)
  return table
}

/** The error is the same whether or not a table of that name exists. */
export function notShared({ table, fromRegion }: Address): DynamoError {
  return resourceNotFound(`It has no table ${table} that it shares with ${fromRegion}.`)
}
