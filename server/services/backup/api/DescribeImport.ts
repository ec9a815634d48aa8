import { dynamo } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { parseJobArn } from './arn.ts'
import { describeImport as describe } from './import.ts'

export const describeImport = operation({
  name: 'DescribeImport',
  kind: 'table',
  input: structure({ ImportArn: required(string({ min: 37, max: 1024 })) }),
  permissions: on(arnIn('ImportArn')),
  async handle({ ImportArn }, call: BackupCall) {
    const { table, id } = parseJobArn(call, 'import', ImportArn)
    const record = await call.backup.imports.find(table, id)
    if (!record)
      throw dynamo('ImportNotFoundException', `Import not found: Import with arn: ${ImportArn} doesn't exist`)
    return { ImportTableDescription: describe(record, call) }
  },
})
