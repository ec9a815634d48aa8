/**
 * Table names are unique only within an account. Code that works for all accounts names a table by its qualified name:
 * `orders` in the default account, and `222222222222:orders` in any other. Table names cannot contain a colon.
 */

/** This account owns everything that was created without authentication. */
export const DEFAULT_ACCOUNT = '123456789012'

/** The name of a table and its account, which may be left out if it is the default account. */
export type TableName = { name: string; account?: string }

export function accountOf({ account = DEFAULT_ACCOUNT }: TableName): string {
  return account
}

export function qualifiedName({ name, account = DEFAULT_ACCOUNT }: TableName): string {
  return account === DEFAULT_ACCOUNT ? name : `${account}:${name}`
}

/** Reverses `qualifiedName`. Never apply it to a name from a request, because the client could choose the account. */
export function parseQualifiedName(qualified: string): Required<TableName> {
  const colon = qualified.indexOf(':')
  if (colon < 0) return { account: DEFAULT_ACCOUNT, name: qualified }
  return { account: qualified.slice(0, colon), name: qualified.slice(colon + 1) }
}

/** Returns the record as a table of `account`. The default account is not stored. */
export function inAccount<T extends TableName>(table: T, account: string): T {
  const owned: T = { ...table, account }
  if (account === DEFAULT_ACCOUNT) delete owned.account
  return owned
}
