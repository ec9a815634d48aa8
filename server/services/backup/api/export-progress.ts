/** `GET /export-progress?ExportArn=A`: the items written so far. DescribeExport has a count only at the end. */

import { operation } from '../../../gateway/operation.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import type { BackupCall } from '../services.ts'
import { findExport } from './export.ts'

export const exportProgress = operation({
  name: 'ExportProgress',
  kind: 'control',
  http: { path: '/export-progress' },
  input: structure({ ExportArn: required(string({ max: 1024 })) }),
  permissions: ({ ExportArn }, resources) => [
    { action: 'dynamodb:DescribeExport', resource: resources.plain(ExportArn) },
  ],
  async handle({ ExportArn }, call: BackupCall) {
    const { result, written = 0 } = await findExport(call, ExportArn)
    return { ItemCount: result?.items ?? written }
  },
})
