import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { integer, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { nameOfArn } from './table-arn.ts'
import { pageAfter } from './transfer.ts'

const MAX_PAGE = 25
const PAGE = 10

export const listExports = operation({
  name: 'ListExports',
  kind: 'table',
  input: structure({
    TableArn: string({ min: 1, max: 1024 }),
    MaxResults: integer({ min: 1, max: MAX_PAGE }),
    NextToken: string(),
  }),
  permissions: on(arnIn('TableArn')),
  async handle({ TableArn, MaxResults = PAGE, NextToken }, call: BackupCall) {
    if (NextToken !== undefined && !/^\d{14}-[0-9a-f]{8}$/.test(NextToken)) {
      throw validation(`Invalid Request: Provided nextToken is invalid: ${NextToken}`)
    }
    const name = TableArn === undefined ? undefined : nameOfArn(call, TableArn)
    const { page, next } = pageAfter(await call.backup.exports.list(name), NextToken, MaxResults)
    return {
      ExportSummaries: page.map(({ exportArn, status, request }) => ({
        ExportArn: exportArn,
        ExportStatus: status,
        ExportType: request.type ?? 'FULL_EXPORT',
      })),
      NextToken: next,
    }
  },
})
