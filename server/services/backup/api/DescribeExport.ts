import { operation } from '../../../gateway/operation.ts'
import { required, string, structure } from '../../../gateway/shape/shape.ts'
import { describeExport as describe, findExport } from './export.ts'

export const describeExport = operation({
  name: 'DescribeExport',
  input: structure({ ExportArn: required(string({ min: 37, max: 1024 })) }),
  async handle({ ExportArn }, call) {
    return { ExportDescription: describe(await findExport(call, ExportArn)) }
  },
})
