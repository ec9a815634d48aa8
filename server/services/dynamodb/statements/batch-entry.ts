import { DynamoError, validation } from '../../../data/model/errors.ts'
import type { AttributeValue } from '../../../data/model/item.ts'
import { type BoundStatement, bindStatement } from '../../../data/partiql/bind.ts'

type Entry = { Statement: string; Parameters?: AttributeValue[] }

const results = new WeakMap<Entry, BoundStatement | DynamoError>()

/**
 * Binds an entry of a batch, or returns its error. Authorization and the handler get the same result, so an entry that
 * authorization has skipped as invalid cannot run.
 */
export function bindEntry(entry: Entry): BoundStatement | DynamoError {
  try {
    if (entry.Statement.trim() === '') throw validation('The statement was empty.')
    if (!results.has(entry)) results.set(entry, bindStatement(entry.Statement, entry.Parameters))
  } catch (error) {
    if (!(error instanceof DynamoError)) throw error
    results.set(entry, error)
  }
  return results.get(entry)!
}
