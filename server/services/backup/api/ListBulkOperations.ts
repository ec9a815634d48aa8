import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { anyResource, on } from '../../../gateway/permissions/declare.ts'
import { integer, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { BULK_ID, bulkSummary } from './bulk.ts'
import { HEX_TOKEN_LENGTH, hexToken, idOfHexToken, pageAfter } from './transfer.ts'

const MAX_PAGE = 25
const PAGE = 10

export const listBulkOperations = operation({
  name: 'ListBulkOperations',
  kind: 'table',
  input: structure({
    MaxResults: integer({ min: 1, max: MAX_PAGE }),
    NextToken: string({ min: HEX_TOKEN_LENGTH, max: 1024, pattern: '([0-9a-f]{16})+' }),
  }),
  permissions: on(anyResource),
  async handle({ MaxResults = PAGE, NextToken }, call: BackupCall) {
    const after = NextToken && idOfHexToken(NextToken)
    if (after !== undefined && !BULK_ID.test(after))
      throw validation(`Invalid Request: Provided nextToken is invalid: ${NextToken}`)
    const { page, next } = pageAfter(await call.backup.bulk.list(), after, MaxResults)
    return {
      BulkOperationsSummaryList: page.map(record => bulkSummary(record, call)),
      NextToken: next && hexToken(next),
    }
  },
})
