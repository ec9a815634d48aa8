/** Formats a change as a stream record. The stored images are spliced in without being parsed. */

import type { StreamRecord } from '../../cluster/state/tables/table-streams.ts'
import { itemOfRow } from '../../data/codec/decode.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import { keyOf } from '../../data/model/key.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import { withSortedSets } from '../../data/model/sets.ts'
import { itemSize } from '../../data/model/size.ts'
import { schemaOf } from '../../data/model/table.ts'
import type { ChangeRow } from '../../engine/partition/command.ts'
import { changeNames } from './shards.ts'

export type RecordContext = ReturnType<typeof recordContext>

const BY_SERVICE = ',"userIdentity":{"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"}'
/** Lambda events spell these members in lower case. */
const BY_SERVICE_IN_EVENT = ',"userIdentity":{"type":"Service","principalId":"dynamodb.amazonaws.com"}'

/** Returns the values that all records of a shard share. */
export function recordContext(stream: StreamRecord, partition: string, region: string) {
  return { stream, key: schemaOf(stream.table).key, names: changeNames(partition), region }
}

/** Formats a record for GetRecords. */
export function recordText(change: ChangeRow, context: RecordContext, withImages = true): string {
  return `${bodyOf(change, context, withImages)}${change.byService ? BY_SERVICE : ''}}`
}

/** Formats a record for a Lambda event, which also contains the stream's ARN. */
export function eventRecordText(change: ChangeRow, context: RecordContext, arn: string): string {
  return `${bodyOf(change, context)}${change.byService ? BY_SERVICE_IN_EVENT : ''},"eventSourceARN":"${arn}"}`
}

export function eventNameOf({ before, after }: ChangeRow): 'INSERT' | 'MODIFY' | 'REMOVE' {
  if (before === undefined) return 'INSERT'
  return after === undefined ? 'REMOVE' : 'MODIFY'
}

function bodyOf(row: ChangeRow, { stream, key, names, region }: RecordContext, withImages = true): string {
  const change = withImages ? row : { ...row, oldImage: undefined, newImage: undefined }
  const { sequence, time, oldImage, newImage } = change
  const keys = keysOf(row, key)
  const event = eventNameOf(change)
  const images = `${newImage === undefined ? '' : `"NewImage":${newImage},`}${oldImage === undefined ? '' : `"OldImage":${oldImage},`}`
  return (
    `{"eventID":"${names.eventId(sequence)}","eventName":"${event}","eventVersion":"1.1","eventSource":"aws:dynamodb",` +
    `"awsRegion":"${region}","dynamodb":{"ApproximateCreationDateTime":${Math.floor(time / 1000)},"Keys":${JSON.stringify(keys)},` +
    `${withSortedSets(images)}"SequenceNumber":"${names.sequence(sequence)}","SizeBytes":${sizeOf(change, itemSize(keys))},` +
    `"StreamViewType":"${stream.viewType}"}`
  )
}

function keysOf({ key, keys, newImage, oldImage }: ChangeRow, schema: KeySchema): Item {
  if (schema.hidden) return parseJson<Item>(keys!)
  // A salted partition key cannot be decoded either, but the streams of such tables always have an image.
  if (schema.hash[0]!.salt !== undefined) return keyOf(schema, parseJson((newImage ?? oldImage)!))
  return itemOfRow(schema, Buffer.from(key))
}

function sizeOf({ oldImage, newImage, before, after }: ChangeRow, keySize: number): number {
  return keySize + (newImage === undefined ? 0 : after!) + (oldImage === undefined ? 0 : before!)
}
