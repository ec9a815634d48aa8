/** Runs transactions and counts their conflicts and throttled items in the metrics. */
import type { TransactAction, Transactions, TransactToken } from '../../../cluster/state/database.ts'
import { reasonsOf } from '../../../data/model/cancellation.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { Throttled } from '../../../data/model/throttling.ts'
import type { Call } from '../../../gateway/operation.ts'
import { Slices } from '../items/slices.ts'
import { meaningOf } from './fingerprint.ts'

type Write = ReturnType<Transactions['write']>
type Read = ReturnType<Transactions['read']>

/** Errors: those of `Transactions.write`. */
export async function writeAll(call: Call, actions: TransactAction[], token: TransactToken | undefined): Write {
  const owned = token && { ...token, meaning: await meaningOf(new Slices(call.database), actions), guest: call.guest }
  return counted(call, actions, 'write', call.database.transactions.write(actions, owned))
}

/** Errors: those of `Transactions.read`. */
export function readAll(call: Call, gets: { table: TableRecord; key: Buffer }[]): Read {
  return counted(call, gets, 'read', call.database.transactions.read(gets))
}

async function counted<T>(
  call: Call,
  parts: { table: TableRecord }[],
  access: 'read' | 'write',
  work: Promise<T>,
): Promise<T> {
  try {
    return await work
  } catch (error) {
    if (error instanceof Throttled)
      for (const { table } of parts)
        if (error.concerns(table)) call.meter.refusedPart(table, access, { code: error.code })
    for (const [i, { Code }] of reasonsOf(error).entries()) {
      if (Code === 'TransactionConflict')
        call.meter.refusedPart(parts[i]!.table, access, { code: 'TransactionConflictException' })
    }
    throw error
  }
}
