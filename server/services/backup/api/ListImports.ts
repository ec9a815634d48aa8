import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { integer, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { importSummary } from './import.ts'
import { nameOfArn } from './table-arn.ts'
import { HEX_TOKEN_LENGTH, hexToken, idOfHexToken, pageAfter } from './transfer.ts'

const MAX_PAGE = 25
const PAGE = 10

export const listImports = operation({
  name: 'ListImports',
  kind: 'table',
  input: structure({
    TableArn: string({ min: 1, max: 1024 }),
    PageSize: integer({ min: 1, max: MAX_PAGE }),
    NextToken: string({ min: HEX_TOKEN_LENGTH, max: 1024, pattern: '([0-9a-f]{16})+' }),
  }),
  permissions: on(arnIn('TableArn')),
  async handle({ TableArn, PageSize = PAGE, NextToken }, call: BackupCall) {
    const name = TableArn === undefined ? undefined : nameOfArn(call, TableArn)
    const after = NextToken && idOfHexToken(NextToken)
    const { page, next } = pageAfter(await call.backup.imports.list(name), after, PageSize)
    return {
      ImportSummaryList: page.map(record => importSummary(record, call)),
      NextToken: next && hexToken(next),
    }
  },
})
