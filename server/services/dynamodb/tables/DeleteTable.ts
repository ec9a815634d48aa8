import { validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { namedTable, on } from '../../../gateway/permissions/declare.ts'
import { tableName } from '../../../gateway/shape/common.ts'
import { required, structure } from '../../../gateway/shape/shape.ts'
import { checkNotSource } from '../global-tables/region-actions.ts'
import { describeDeleted } from './describe.ts'
import { findForControl } from './find.ts'
import { checkDeletable, checkExists } from './in-use.ts'

export const deleteTable = operation({
  name: 'DeleteTable',
  kind: 'table',
  input: structure({ TableName: required(tableName) }),
  permissions: on(namedTable, 'shared'),
  async handle({ TableName }, call) {
    const { name } = findForControl(call, TableName)
    const deleted = await call.database.tables.delete(name, current => {
      checkExists(current)
      if (current.deletionProtection) {
        throw validation(
          'Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.',
        )
      }
      if (current.group) checkNotSource(current, current.group.self, call.database.now())
      checkDeletable(current)
    })
    return { TableDescription: describeDeleted(deleted, call) }
  },
})
