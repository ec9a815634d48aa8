import { operation } from '../../../gateway/operation.ts'
import { arnIn, on } from '../../../gateway/permissions/declare.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { describeExport as describe, findExport } from './export.ts'

export const describeExport = operation({
  name: 'DescribeExport',
  kind: 'table',
  input: structure({ ExportArn: required(string({ min: 37, max: 1024 })) }),
  permissions: on(arnIn('ExportArn')),
  async handle({ ExportArn }, call: BackupCall) {
    return { ExportDescription: describe(await findExport(call, ExportArn)) }
  },
})
