/** What the operations of the Application Auto Scaling API share. */

import type { Database } from '../../../cluster/state/database.ts'
import { type DynamoError, service, validation } from '../../../data/model/errors.ts'
import type { Tag } from '../../../data/model/table.ts'
import { required, string } from '../../../gateway/shape/shape.ts'
import { digestOf, type ScalableTarget, type TargetId, targetArn, wireId } from '../records.ts'
import type { TargetStore } from '../store.ts'

export type ScalingCall = { store: TargetStore; database: Database; account: string; region: string; now: number }

export const text = string({ min: 1, max: 1600 })
export const idMembers = {
  ServiceNamespace: required(text),
  ResourceId: required(text),
  ScalableDimension: required(text),
}

export type WireId = ReturnType<typeof wireId>

/** Returns the read and the write target of a resource, or none if its ID is malformed. */
export function targetsOfResource(resourceId: string, account: string): TargetId[] {
  const [, table, index] = /^table\/([\w.-]{1,255})(?:\/index\/([\w.-]{1,255}))?$/.exec(resourceId) ?? []
  return table === undefined ? [] : (['read', 'write'] as const).map(access => ({ account, table, index, access }))
}

/** Errors: ValidationException. */
export function parseId(
  { ServiceNamespace, ResourceId, ScalableDimension }: WireId,
  { account }: ScalingCall,
): TargetId {
  const id = targetsOfResource(ResourceId, account).find(id => wireId(id).ScalableDimension === ScalableDimension)
  if (!id || ServiceNamespace !== 'dynamodb') throw unsupported()
  return id
}

export function unsupported(): DynamoError {
  return validation('Unsupported service namespace, resource type or scalable dimension')
}

export async function findTarget(id: TargetId, { store }: ScalingCall): Promise<ScalableTarget | undefined> {
  return (await store.targets([digestOf(id)]))[0]
}

/** Changes a registered target and returns the result. Errors: ObjectNotFoundException, those of `change`. */
export async function changeTarget(
  id: TargetId,
  { store }: ScalingCall,
  change: (target: ScalableTarget) => ScalableTarget,
): Promise<ScalableTarget> {
  let changed: ScalableTarget | undefined
  await store.change(id, current => {
    if (!current) throw notFound(`No scalable target registered for ${describeId(id)}`)
    changed = change(current)
    return changed
  })
  return changed!
}

export function describeId(id: TargetId): string {
  const { ResourceId, ScalableDimension } = wireId(id)
  return `service namespace: dynamodb, resource ID: ${ResourceId}, scalable dimension: ${ScalableDimension}`
}

export function notFound(message: string): DynamoError {
  return service('ObjectNotFoundException', message)
}

/** Errors: ValidationException. */
export function checkBounds(min: number | undefined, max: number | undefined): void {
  if (min !== undefined && min < 1) throw validation('Minimum capacity cannot be less than 1')
  if (max !== undefined && max < 1) throw validation('Maximum capacity cannot be less than 1')
  if (min !== undefined && max !== undefined && max < min)
    throw validation('Maximum capacity cannot be less than minimum capacity')
}

/** Returns the start of the ARN of a policy or a scheduled action. */
export function partArn(
  target: ScalableTarget,
  kind: 'scalingPolicy' | 'scheduledAction',
  { region }: ScalingCall,
): string {
  return `arn:aws:autoscaling:${region}:${target.account}:${kind}:${target.uuid}:resource/dynamodb/${wireId(target).ResourceId}`
}

/** Finds only targets of the caller's account and region. */
export async function findByArn(arn: string, call: ScalingCall): Promise<ScalableTarget | undefined> {
  const prefix = targetArn(call, '')
  return arn.startsWith(prefix) ? (await call.store.targets([arn.slice(prefix.length)]))[0] : undefined
}

export function tagList(tags: Record<string, string>): Tag[] {
  return Object.entries(tags).map(([Key, Value]) => ({ Key, Value }))
}
