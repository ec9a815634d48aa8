/** The parts from which operations declare their permissions. */

import type { Tag } from '../../data/model/table.ts'
import type { ContextValue } from '../../data/policy/context.ts'
import type { Permission, Resource } from '../access/permission.ts'
import { adminPermission } from '../access/permission.ts'
import { type Answer, operation, type Permissions, type RequestContext } from '../operation.ts'
import type { Resources } from './resources.ts'

/** Finds the resource that an input names. */
export type Locate<Input> = (input: Input, resources: Resources) => Resource

/** The operation needs the action with its own name, on one resource. */
export function on<Input>(locate: Locate<Input>, rule?: Permission['rule']): Permissions<Input> {
  return (input, resources, action) => [{ action, resource: locate(input, resources), rule }]
}

export const anyResource: Locate<unknown> = () => ({ arn: '*' })

export const namedTable: Locate<{ TableName: string; IndexName?: string }> = (input, resources) =>
  resources.table(input.TableName, input.IndexName)

/** Locates a resource without tags or a policy. The input may leave it out to mean all of them. */
export function arnIn<Name extends string>(member: Name): Locate<{ [_ in Name]?: string }> {
  return (input, resources) => resources.plain(input[member] ?? '*')
}

/** Locates a table or a stream, with its tags and its policy. */
export function streamIn<Name extends string>(member: Name): Locate<{ [_ in Name]: string }> {
  return (input, resources) => resources.stream(input[member])
}

/** Declares a page that needs an administrator and the action `tavola:<name>`, unless the server is open. */
export function adminPage(name: string, path: string, read: (query: Record<string, string>) => Promise<Answer>) {
  return operation({
    name,
    kind: 'control',
    http: { path },
    input: query => query as Record<string, string>,
    isPublic: mode => mode === 'open',
    permissions: () => [adminPermission(name)],
    handle: (query, _: RequestContext) => read(query),
  })
}

export const READ_METRICS: Permission = { action: 'tavola:GetMetrics', resource: { arn: '*' } }

/** Of tags that differ only in case, the first counts, as it does for `aws:ResourceTag`. */
export function requestTags(tags: Tag[] = [], names = tags.map(({ Key }) => Key)): Map<string, ContextValue> {
  const values = tags.toReversed().map(({ Key, Value }) => [`aws:requesttag/${Key.toLowerCase()}`, Value] as const)
  return new Map<string, ContextValue>(values).set('aws:tagkeys', names)
}
