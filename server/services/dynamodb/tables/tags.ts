/** Resolves the resource of tag operations, and validates and merges its tags. */

import { checkAccount, parseArn, tableOfResource } from '../../../data/model/arn.ts'
import { type DynamoError, invalidParameter, resourceNotFound, validation } from '../../../data/model/errors.ts'
import { hasStreamLabel, type TableRecord, type Tag, tagsOf } from '../../../data/model/table.ts'
import type { Permission, Resource } from '../../../gateway/access/permission.ts'
import type { Call } from '../../../gateway/operation.ts'
import { requestTags } from '../../../gateway/permissions/declare.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { resourceArn } from '../../../gateway/shape/common.ts'
import { required } from '../../../gateway/shape/shape.ts'
import { maybeStale } from '../../../gateway/stale-catalog.ts'
import { checkExists } from './in-use.ts'
import { duplicate } from './keys.ts'

export const taggedArn = required(resourceArn, 'Invalid TableArn')

/** Errors: ValidationException unless the ARN has the form of a table's or a stream's. */
export function checkTaggedKind(resourceArn: string): void {
  if (!resourceArn.startsWith('arn:')) throw invalidParameter(`ARNs must start with 'arn:': ${resourceArn}`)
  const resource = resourceArn.split(':').slice(5).join(':')
  if (!resource.startsWith('table/')) throw validation(`Provided Arn is not a DynamoDB resource arn: ${resourceArn}`)
  if (!/^table\/[^/]*(\/stream\/[^/]*)?$/.test(resource)) {
    throw validation(
      `Invalid resource arn provided, only table or stream is accepted. Provided resource arn: ${resourceArn}`,
    )
  }
}

/**
 * Returns the table in any status, and the label if the ARN names one of its streams.
 * Errors: ValidationException, AccessDeniedException, ResourceNotFoundException.
 */
export function findTagged(call: Call, resourceArn: string): { table: TableRecord; label: string | undefined } {
  const arn = parseArn(resourceArn)
  if (arn) checkAccount(call, arn)
  checkTaggedKind(resourceArn)
  const [, given, , label] = arn?.resource.split('/') ?? []
  const name = arn && tableOfResource(`table/${given}`)
  if (name === undefined || arn?.region !== call.region) {
    throw validation(`Invalid TableArn: Invalid ResourceArn provided as input ${resourceArn}`)
  }
  const table = call.database.tables.find(name)
  if (!table || (label !== undefined && !hasStreamLabel(table, label))) throw maybeStale(name, notFound(resourceArn))
  return { table, label }
}

/** Changes the tags of a table or stream. It throws the errors of `findTagged`. */
export async function changeTags(call: Call, resourceArn: string, change: (tags: Tag[]) => Tag[]): Promise<void> {
  const { table, label } = findTagged(call, resourceArn)
  await call.database.tables.change(table.name, current => {
    checkExists(current)
    if (label === undefined) return { ...current, tags: change(current.tags) }
    if (!hasStreamLabel(current, label)) throw notFound(resourceArn)
    const kept = Object.entries(current.streamTags ?? {}).filter(([other]) => hasStreamLabel(current, other))
    return { ...current, streamTags: Object.fromEntries([...kept, [label, change(tagsOf(current, label))]]) }
  })
}

function notFound(resourceArn: string): DynamoError {
  return resourceNotFound(`Requested resource not found: ResourceArn: ${resourceArn} not found`)
}

const MAX_TAGS = 50
const MAX_KEY_LENGTH = 128
const MAX_VALUE_LENGTH = 256
const TEXT = /^[\p{L}\p{N}\p{Zs}+\-=._:/@]*$/u
const RESERVED = 'aws:'

/** Errors: ValidationException for a wrong length, invalid characters, the reserved prefix, or duplicate keys. */
export function checkTags(tags: { Key: string; Value?: string }[]): void {
  for (const { Key, Value = '' } of tags) {
    if (Key === '' || !isTagText(Key, MAX_KEY_LENGTH)) throw validation(`The Tag Key provided is invalid, Key: ${Key}`)
    if (Key.toLowerCase().startsWith(RESERVED)) throw validation(`Tag Key cannot be prefixed with aws:, Key: ${Key}`)
    if (!isTagText(Value, MAX_VALUE_LENGTH)) throw validation(`The Tag Value provided is invalid, Value: ${Value}`)
  }
  const twice = duplicate(tags.map(tag => tag.Key))
  if (twice !== undefined) {
    throw validation(`Duplicate Tag Keys provided as input: Duplicate Tag Key found ${twice}`)
  }
}

function isTagText(text: string, maxLength: number): boolean {
  return text.length <= maxLength && TEXT.test(text)
}

/** Added tags replace those with the same key. Errors: ValidationException beyond 50 tags. */
export function mergeTags(tags: Tag[], added: Tag[]): Tag[] {
  const values = new Map([...tags, ...added].map(tag => [tag.Key, tag.Value]))
  if (values.size > MAX_TAGS) throw validation('Number of Tags exceed the current limit for the provided ResourceArn')
  return [...values].map(([Key, Value]) => ({ Key, Value }))
}

/** DynamoDB checks the kind of ARN before the permission, unless the ARN is another account's. */
export function taggedResource({ ResourceArn }: { ResourceArn: string }, resources: Resources): Resource {
  const { account } = parseArn(ResourceArn) ?? resources
  if (account === resources.account) checkTaggedKind(ResourceArn)
  return resources.stream(ResourceArn)
}

export function tagPermissions(
  input: { ResourceArn: string; Tags?: Tag[]; TagKeys?: string[] },
  resources: Resources,
  action: string,
): Permission[] {
  const keys = requestTags(input.Tags, input.TagKeys)
  return [{ action, resource: taggedResource(input, resources), keys, rule: 'shared' }]
}
