import { operation } from '../../../gateway/operation.ts'
import { bareTableName } from '../../../gateway/shape/common.ts'
import { integer, structure } from '../../../gateway/shape/shape.ts'

const MAX_PAGE = 100

export const listTables = operation({
  name: 'ListTables',
  kind: 'table',
  input: structure({
    Limit: integer({ min: 1, max: MAX_PAGE }),
    ExclusiveStartTableName: bareTableName,
  }),
  permissions: (_, resources, action) => [{ action, resource: resources.plain('*') }],
  handle({ ExclusiveStartTableName: start, Limit = MAX_PAGE }, { database }) {
    const names = database.tables.list()
    // Names are ASCII: text order is byte order. The start need not exist.
    const first = start === undefined ? 0 : names.findIndex(name => name > start)
    const rest = first === -1 ? [] : names.slice(first)
    const page = rest.slice(0, Limit)
    return { TableNames: page, LastEvaluatedTableName: rest.length > Limit ? page.at(-1) : undefined }
  },
})
