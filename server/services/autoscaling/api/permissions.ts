import type { Permission } from '../../../gateway/access/permission.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import type { ContextValue } from '../../../gateway/policy/context.ts'
import { digestOf, targetArn } from '../records.ts'
import { parseId, type ScalingCall, type WireId } from './operation.ts'
import { findByArn, tagList } from './tags.ts'

type Input = Partial<WireId> & { ResourceARN?: string; Tags?: Record<string, string>; TagKeys?: string[] }

/**
 * Returns the permissions that a request needs. Registering a target lets the server change the table, so the caller
 * must be allowed to do that, too. Errors: ValidationException for a malformed target; MetadataUnavailable.
 */
export async function scalingPermissions(
  operation: string,
  input: Input,
  call: ScalingCall,
): Promise<(resources: Resources) => Permission[]> {
  const action = `application-autoscaling:${operation}`
  if (operation.startsWith('Describe')) return () => [{ action, resource: { arn: '*' } }]
  const arn = input.ResourceARN ?? targetArn(call, digestOf(parseId(input as WireId, call)))
  const own = { action, resource: { arn, tags: (await findByArn(arn, call))?.tags }, keys: conditionKeys(input) }
  if (operation !== 'RegisterScalableTarget') return () => [own]
  const tagging =
    Object.keys(input.Tags ?? {}).length > 0 ? [{ ...own, action: 'application-autoscaling:TagResource' }] : []
  return resources => {
    const resource = resources.table(parseId(input as WireId, call).table)
    return [
      own,
      ...tagging,
      { action: 'dynamodb:DescribeTable', resource },
      { action: 'dynamodb:UpdateTable', resource },
    ]
  }
}

/** Of tags that differ only in case, the first counts, as it does for `aws:ResourceTag`. */
function conditionKeys({ ServiceNamespace, ScalableDimension, Tags = {}, TagKeys }: Input): Map<string, ContextValue> {
  return new Map<string, ContextValue>([
    ['application-autoscaling:service-namespace', ServiceNamespace],
    ['application-autoscaling:scalable-dimension', ScalableDimension],
    ['aws:tagkeys', TagKeys ?? Object.keys(Tags)],
    ...tagList(Tags)
      .reverse()
      .map(({ Key, Value }) => [`aws:requesttag/${Key.toLowerCase()}`, Value] as const),
  ])
}
