/** The permissions of operations on one scalable target. Errors: ValidationException; MetadataUnavailable. */
import type { Permission } from '../../../gateway/access/permission.ts'
import type { Permissions } from '../../../gateway/operation.ts'
import { requestTags } from '../../../gateway/permissions/declare.ts'
import { digestOf, targetArn } from '../records.ts'
import { findByArn, parseId, type ScalingCall, tagList, type WireId } from './operation.ts'

type Input = Partial<WireId> & { ResourceARN?: string; Tags?: Record<string, string>; TagKeys?: string[] }

export const onTarget = {
  async lookUp(input: Input, call: ScalingCall): Promise<Permissions<unknown>> {
    const target = await targetOf(input, call)
    return (_input, _resources, action) => [{ ...target, action }]
  },
}

/** Registering a target lets the server change the table, so the caller must be allowed to do that, too. */
export const toRegister = {
  async lookUp(input: Input & WireId, call: ScalingCall): Promise<Permissions<unknown>> {
    const target = await targetOf(input, call)
    const tagging = Object.keys(input.Tags ?? {}).length > 0 ? ['application-autoscaling:TagResource'] : []
    return (_, resources, own) => {
      const resource = resources.table(parseId(input, call).table)
      return [
        ...[own, ...tagging].map(action => ({ ...target, action })),
        ...['dynamodb:DescribeTable', 'dynamodb:UpdateTable'].map(action => ({ action, resource })),
      ]
    }
  },
}

async function targetOf(input: Input, call: ScalingCall): Promise<Omit<Permission, 'action'>> {
  const arn = input.ResourceARN ?? targetArn(call, digestOf(parseId(input as WireId, call)))
  const keys = requestTags(tagList(input.Tags ?? {}), input.TagKeys)
    .set('application-autoscaling:service-namespace', input.ServiceNamespace)
    .set('application-autoscaling:scalable-dimension', input.ScalableDimension)
  return { resource: { arn, tags: (await findByArn(arn, call))?.tags }, keys }
}
