/** The filters and pages of the Describe operations. */

import { service, validation } from '../../../data/model/errors.ts'
import { integer, list, required, string } from '../../../gateway/shape/shape.ts'
import { digestOf, type TargetId, wireId } from '../records.ts'
import { type ScalingCall, targetsOfResource, text, unsupported } from './operation.ts'

export const names = list(text, { max: 50 })
export const listingMembers = {
  ServiceNamespace: required(text),
  ScalableDimension: text,
  MaxResults: integer({ min: 1 }),
  NextToken: string({ max: 4096 }),
}

type Filter = { ServiceNamespace: string; ResourceId?: string; ResourceIds?: string[]; ScalableDimension?: string }
type Paging = { MaxResults?: number; NextToken?: string }

const TOKEN_PREFIX = 'after '

/**
 * Returns the digests of the selected targets, or undefined if all are selected. Errors: ValidationException.
 * @param resources how the operation's messages name its filter by resource
 */
export function selection(filter: Filter, { account }: ScalingCall, resources = 'a resource ID'): string[] | undefined {
  const { ServiceNamespace, ResourceId, ResourceIds = ResourceId ? [ResourceId] : [], ScalableDimension } = filter
  if (ServiceNamespace !== 'dynamodb') throw unsupported()
  if (ResourceIds.length === 0 && ScalableDimension)
    throw validation(`Scalable dimension cannot be provided without ${resources}.`)
  if (ResourceIds.length === 0) return undefined
  return ResourceIds.flatMap(resource => targetsOfResource(resource, account))
    .filter(id => ScalableDimension === undefined || wireId(id).ScalableDimension === ScalableDimension)
    .map(digestOf)
}

export function isNamed(name: string, wanted: string[] = []): boolean {
  return wanted.length === 0 || wanted.includes(name)
}

export function sortKey({ table, index = '', access }: TargetId): string {
  return `${table} ${index} ${access}`
}

/** A token holds the last key of its page, so deletions between pages skip nothing. Errors: InvalidNextTokenException. */
export function pageOf<T>(
  all: T[],
  keyOf: (value: T) => string,
  paging: Paging,
  limit = 50,
): { page: T[]; NextToken?: string } {
  const after = paging.NextToken ? Buffer.from(paging.NextToken, 'base64url').toString() : TOKEN_PREFIX
  if (!after.startsWith(TOKEN_PREFIX)) throw service('InvalidNextTokenException', 'The NextToken value is not valid')
  const rest = all
    .map(value => ({ value, key: TOKEN_PREFIX + keyOf(value).toWellFormed() }))
    .filter(({ key }) => key > after)
  const page = rest.sort((a, b) => (a.key < b.key ? -1 : 1)).slice(0, Math.min(paging.MaxResults ?? limit, limit))
  const NextToken = rest.length > page.length ? Buffer.from(page.at(-1)!.key).toString('base64url') : undefined
  return { page: page.map(({ value }) => value), NextToken }
}
