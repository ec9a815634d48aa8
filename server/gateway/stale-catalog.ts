/** Keeps API servers from contradicting each other when one has not heard of a table's change yet. */
import type { DynamoError } from '../data/model/errors.ts'

/** Maps errors that a stale catalog could have caused to the name of their table. */
const suspects = new WeakMap<object, string>()
/** Maps errors to the checks after which the catalog can be trusted. */
const awaited = new WeakMap<object, Promise<unknown>>()

/**
 * Runs `work`. If it fails because a table or index is missing, refreshes the cached table and retries if that changed.
 * `work` must have no side effects until it has found its tables.
 */
export async function retryOnStaleCatalog<T>(
  refresh: (table: string) => Promise<boolean>,
  work: () => T | Promise<T>,
): Promise<T> {
  while (true) {
    try {
      return await work()
    } catch (error) {
      const table = suspects.get(error as object)
      const check = awaited.get(error as object)
      if (check) await check
      else if (table === undefined || !(await refresh(table))) throw error
    }
  }
}

/** Marks an error as possibly caused by a stale record of the table. */
export function maybeStale(table: string, error: DynamoError): DynamoError {
  suspects.set(error, table)
  return error
}

/** Passes that mark on to an error that is reported in place of `cause`. */
export function staleLike(cause: DynamoError, error: DynamoError): DynamoError {
  const table = suspects.get(cause)
  return table === undefined ? error : maybeStale(table, error)
}

/** Marks an error, so that the request is repeated when `check` has ended. */
export function retriedAfter(check: Promise<unknown>, error: DynamoError): DynamoError {
  awaited.set(error, check)
  return error
}
