import { validation } from '../../../data/model/errors.ts'
import { tagsOf } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { string, structure } from '../../../gateway/shape/shape.ts'
import { findTagged, taggedArn, taggedResource } from './tags.ts'

/** Returns all tags at once, in key order. It accepts the NextToken of an older server, which returned pages. */
export const listTagsOfResource = operation({
  name: 'ListTagsOfResource',
  kind: 'table',
  input: structure({ ResourceArn: taggedArn, NextToken: string() }),
  permissions: on(taggedResource, 'shared'),
  handle({ ResourceArn, NextToken }, call) {
    const { table, label } = findTagged(call, ResourceArn)
    const after = NextToken === undefined ? undefined : keyOf(NextToken)
    const rest = tagsOf(table, label)
      .filter(tag => after === undefined || tag.Key > after)
      .sort((a, b) => (a.Key < b.Key ? -1 : 1))
    return { Tags: rest }
  },
})

/** A token is the last key of its page in base64. */
function keyOf(token: string): string {
  const key = Buffer.from(token, 'base64').toString()
  if (Buffer.from(key).toString('base64') !== token) throw validation('Invalid NextToken provided')
  return key
}
