import type { StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import { type DynamoError, dynamo, invalidParameter, validation } from '../../../data/model/errors.ts'
import { type Call, JsonText, operation } from '../../../gateway/operation.ts'
import { integer, required, string, structure, unquoted } from '../../../gateway/shape/shape.ts'
import { checkKeyAccess } from '../../dynamodb/tables/encryption.ts'
import { ITERATOR_LIFE_MS, iteratorText, parseIterator, type ShardIterator } from '../iterator.ts'
import { recordContext, recordText } from '../record.ts'
import { canBeClosed } from '../shards.ts'
import { findShard, findStream, shardNotFound } from './find.ts'
import { TRIMMED } from './GetShardIterator.ts'

const INVALID = 'Invalid ShardIterator'
const MAX_RECORDS = 1000
const MAX_BYTES = 1024 * 1024

export const getRecords = operation({
  name: 'GetRecords',
  kind: 'stream-read',
  input: structure({
    ShardIterator: required(
      unquoted(string({ min: 1, max: 2048, empty: INVALID })),
      `${INVALID}: Missing ShardIterator`,
    ),
    Limit: unquoted(integer({ min: 1 })),
  }),
  permissions: ({ ShardIterator }, resources, action) => {
    // An iterator proves nothing, so every call is authorized for the stream that it names.
    const iterator = parseIterator(ShardIterator)
    return iterator ? [{ action, resource: resources.stream(iterator.arn), rule: 'shared' }] : []
  },
  async handle({ ShardIterator: text, Limit: limit = MAX_RECORDS }, call) {
    if (limit > MAX_RECORDS) throw invalidParameter(`Limit should be less than or equal to ${MAX_RECORDS}`)
    const iterator = parseIterator(text)
    if (!iterator) throw validation(INVALID)
    const { arn, shard, from } = iterator
    const cached = findStream(call, arn)
    checkKeyAccess(cached.table, call)
    const now = call.database.now()
    if (now > iterator.issued + ITERATOR_LIFE_MS) throw expired(iterator, now)
    const { stream, partition } = await findShard(call, cached, shard)
    const request = { label: stream.label, from: from ?? 0n, limit, maxBytes: MAX_BYTES }
    const page = await call.streams.read(partition, request)
    if (!page) throw shardNotFound()
    // An iterator at the trim horizon has no fixed position, so trimming cannot pass it.
    if (from !== undefined && from <= page.trimmed) throw dynamo('TrimmedDataAccessException', TRIMMED)
    const context = recordContext(stream, partition, call.region)
    const records = page.rows.map(change => recordText(change, context)).join(',')
    count(call, stream, page.rows.length, records)
    // A full page has a next iterator even if it ends the shard, as in DynamoDB.
    const mayEnd = page.rows.length < limit && canBeClosed(stream, partition)
    const resume = page.resume ?? (mayEnd ? undefined : page.until)
    const next = resume === undefined ? undefined : { arn, shard, from: resume, issued: now }
    return new JsonText(`{"Records":[${records}]${next ? `,"NextShardIterator":"${iteratorText(next)}"` : ''}}`)
  },
})

function count(call: Call, { table }: StreamRecord, records: number, text: string): void {
  const current = call.database.tables.find(table.name)
  if (current?.id === table.id) call.meter.returnedRecords(current, records, Buffer.byteLength(text))
}

function expired({ issued }: ShardIterator, now: number): DynamoError {
  const [created, current] = [issued, now].map(time => new Date(time).toUTCString())
  return dynamo(
    'ExpiredIteratorException',
    `Iterator expired. The iterator was created at time ${created} while right now it is ${current} which is further in the future than the tolerated delay of ${ITERATOR_LIFE_MS} milliseconds.`,
  )
}
