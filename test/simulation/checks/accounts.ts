/** Checks that transfers preserve the total. */
import { readAll } from '../requests.ts'
import type { Json } from '../roles/server.ts'
import { ACCOUNTS, BALANCE } from '../script.ts'
import type { CheckContext } from './checks.ts'

/** An account whose opening was lost has had no transfer, so it counts with its first balance. */
export function balancesOf({ Responses }: Json, mayLoseWrites: boolean): number[] {
  return Responses.map(({ Item }: Json) => (!Item && mayLoseWrites ? BALANCE : Number(Item?.balance.N)))
}

/** Throws if the total has changed or a balance is negative. With `mayLoseWrites`, an account may never have been opened. */
export function checkAccounts({ ask }: CheckContext, mayLoseWrites: boolean): void {
  const balances = balancesOf(ask('TransactGetItems', readAll(ACCOUNTS).input), mayLoseWrites)
  const sum = balances.reduce((a, b) => a + b, 0)
  if (sum !== ACCOUNTS.length * BALANCE || balances.some(balance => balance < 0))
    throw new Error(`the accounts hold ${balances.join(', ')}`)
}
