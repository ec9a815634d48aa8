/** Finds the bulk operations that revert a period, and judges the refusals of new ones. Errors: ApiError. */
import type { RevertOperation } from '../resources/table-restore.ts'
import { type Api, type ApiError, isInvalid, isMissing } from './api.ts'

const PAGE_SIZE = 25
/** This refusal has the code of an invalid request, but ends when the archive catches up. */
const TEMPORARY = /is archived only until/

/** Whether StartBulkRevertItems would refuse the same request later too. */
export function isFinalRefusal(error: ApiError): boolean {
  return isInvalid(error) && !TEMPORARY.test(error.message)
}

/** Returns undefined unless the operation exists and has this client token. */
export async function describeRevert(api: Api, arn: string, token: string): Promise<RevertOperation | undefined> {
  try {
    const { BulkOperationDescription: operation } = await api.call('DescribeBulkOperation', { BulkOperationArn: arn })
    return operation.ClientToken === token && operation.Revert ? operation : undefined
  } catch (error) {
    if (isMissing(error)) return undefined
    throw error
  }
}

/**
 * Searches the operations that have started since `since`, in epoch milliseconds. The API itself recognizes a client
 * token for only eight hours.
 */
export async function findRevert(api: Api, token: string, since: number): Promise<RevertOperation | undefined> {
  let NextToken: string | undefined
  do {
    const page = await api.call('ListBulkOperations', { MaxResults: PAGE_SIZE, NextToken })
    for (const { BulkOperationArn, StartTime } of page.BulkOperationsSummaryList) {
      // The newest operation comes first.
      if (StartTime * 1000 < since) return undefined
      const operation = await describeRevert(api, BulkOperationArn, token)
      if (operation) return operation
    }
    NextToken = page.NextToken
  } while (NextToken)
  return undefined
}
