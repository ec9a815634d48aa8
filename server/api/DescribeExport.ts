import { describeExport as describe, findExport } from './backup/export.ts'
import { operation } from './operation.ts'
import { required, string, structure } from './shape/shape.ts'

export const describeExport = operation({
  name: 'DescribeExport',
  input: structure({ ExportArn: required(string({ min: 37, max: 1024 })) }),
  async handle({ ExportArn }, call) {
    return { ExportDescription: describe(await findExport(call, ExportArn)) }
  },
})
