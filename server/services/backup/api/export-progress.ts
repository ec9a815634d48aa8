/** `GET /export-progress?ExportArn=A`: the items written so far. DescribeExport has a count only at the end. */
import { operation } from '../../../gateway/operation.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { findExport } from './export.ts'

export const exportProgress = operation({
  name: 'ExportProgress',
  input: structure({ ExportArn: required(string({ max: 1024 })) }),
  async handle({ ExportArn }, call) {
    const { result, written = 0 } = await findExport(call, ExportArn)
    return { ItemCount: result?.items ?? written }
  },
})
