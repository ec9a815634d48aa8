import { validation } from '../../../data/model/errors.ts'
import { tagsOf } from '../../../data/model/table.ts'
import { operation } from '../../../gateway/operation.ts'
import { on } from '../../../gateway/permissions/declare.ts'
import { string, structure } from '../../../gateway/shape/shape.ts'
import { findTagged, taggedArn, taggedResource } from './tags.ts'

/** Returns all tags at once, in key order. No NextToken is therefore valid. */
export const listTagsOfResource = operation({
  name: 'ListTagsOfResource',
  kind: 'table',
  input: structure({ ResourceArn: taggedArn, NextToken: string() }),
  permissions: on(taggedResource, 'shared'),
  handle({ ResourceArn, NextToken }, call) {
    const { table, label } = findTagged(call, ResourceArn)
    if (NextToken !== undefined) throw validation('Invalid NextToken provided')
    return { Tags: tagsOf(table, label).toSorted((a, b) => (a.Key < b.Key ? -1 : 1)) }
  },
})
