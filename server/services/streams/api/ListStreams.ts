import { invalidParameter } from '../../../data/model/errors.ts'
import { operation } from '../../../gateway/operation.ts'
import { integer, string, structure, unquoted } from '../../../gateway/shape/shape.ts'
import { arnOf, parseStreamArn, streamArn } from './find.ts'

const PAGE = 100

/** The list includes streams of tables that were deleted in the last 24 hours. */
export const listStreams = operation({
  name: 'ListStreams',
  kind: 'control',
  input: structure({
    TableName: unquoted(string({ min: 3, max: 255, pattern: '[a-zA-Z0-9_.-]+' })),
    Limit: unquoted(integer({ min: 1 })),
    ExclusiveStartStreamArn: streamArn,
  }),
  permissions: ({ TableName = '*' }, resources, action) => [
    { action, resource: resources.plain(`${TableName}/stream/*`) },
  ],
  handle({ TableName, Limit = PAGE, ExclusiveStartStreamArn = '' }, call) {
    if (Limit > PAGE) throw invalidParameter(`Limit cannot be greater than the maximum allowed size: ${PAGE}`)
    if (ExclusiveStartStreamArn !== '') parseStreamArn(ExclusiveStartStreamArn)
    const streams = call.streams.list(TableName).map(stream => ({
      StreamArn: arnOf(call, stream),
      TableName: stream.table.name,
      StreamLabel: stream.label,
    }))
    const rest = streams.filter(({ StreamArn }) => StreamArn > ExclusiveStartStreamArn)
    const page = rest.slice(0, Limit)
    return { Streams: page, LastEvaluatedStreamArn: rest.length > page.length ? page.at(-1)!.StreamArn : undefined }
  },
})
