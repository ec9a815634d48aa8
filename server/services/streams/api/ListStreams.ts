import { tableOfResource } from '../../../data/model/arn.ts'
import { compareStrings } from '../../../data/model/compare.ts'
import { invalidParameter, validation } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { integer, string, structure, unquoted } from '../../../gateway/shape/shape.ts'
import { arnOf, parseStreamArn, streamArn } from './find.ts'

const PAGE = 100

/** The list includes streams of tables that were deleted in the last 24 hours. */
export const listStreams = operation({
  name: 'ListStreams',
  kind: 'control',
  input: structure({
    TableName: string(),
    Limit: unquoted(integer({ min: 1 })),
    ExclusiveStartStreamArn: streamArn,
  }),
  permissions: ({ TableName = '*' }, resources, action) => [
    { action, resource: resources.plain(`${TableName}/stream/*`) },
  ],
  handle({ TableName, Limit = PAGE, ExclusiveStartStreamArn: startArn }, call) {
    if (TableName !== undefined && tableOfResource(`table/${TableName}`) === undefined) {
      throw validation('TableName must be at least 3 characters long and at most 255 characters long')
    }
    if (Limit > PAGE) throw invalidParameter(`Limit cannot be greater than the maximum allowed size: ${PAGE}`)
    const start = startArn === undefined ? undefined : parseStreamArn(call, startArn)
    if (start && TableName !== undefined && start.table !== TableName) {
      throw invalidParameter(`ExclusiveStartStreamArn provided is invalid: ${startArn}`)
    }
    const rest = call.streams
      .list(TableName)
      .map(stream => ({ table: stream.table.name, label: stream.label, arn: arnOf(call, stream) }))
      .filter(stream => !start || compare(stream, start) > 0)
      .sort(compare)
    const page = rest.slice(0, Limit)
    return {
      Streams: page.map(({ arn, table, label }) => ({ StreamArn: arn, TableName: table, StreamLabel: label })),
      LastEvaluatedStreamArn: rest.length > page.length ? page.at(-1)!.arn : undefined,
    }
  },
})

type Position = { table: string; label: string }

/** Orders by table, and a table's streams from the newest to the oldest. A label is the time of creation. */
function compare(a: Position, b: Position): number {
  return compareStrings(a.table, b.table) || compareStrings(b.label, a.label)
}
