/**
 * Records Kinesis destinations. Tavola does not connect to Kinesis, so every destination ends as ENABLE_FAILED, as an
 * unreachable stream does in DynamoDB.
 */
import { type DynamoError, validation } from '../../../data/model/errors.ts'
import type { KinesisDestination, TableRecord } from '../../../data/model/table.ts'
import { enumeration, string, structure } from '../../../gateway/shape/shape.ts'

/** A table remembers at most this many destinations. */
const MAX_DESTINATIONS = 50

export const kinesisStreamArn = string({ min: 37, max: 1024 })

/** `name` is the structure's name in the API model. */
export function kinesisConfiguration(name: string) {
  return structure({ ApproximateCreationDateTimePrecision: enumeration(['MILLISECOND', 'MICROSECOND']) }, { name })
}

/** Adds the destination, or moves a known one to the front. */
export function withDestination(table: TableRecord, destination: KinesisDestination): TableRecord {
  const others = (table.kinesisDestinations ?? []).filter(({ streamArn }) => streamArn !== destination.streamArn)
  return { ...table, kinesisDestinations: [destination, ...others].slice(0, MAX_DESTINATIONS) }
}

export function describeDestination({ streamArn, precision }: KinesisDestination): object {
  return {
    StreamArn: streamArn,
    DestinationStatus: 'ENABLE_FAILED',
    DestinationStatusDescription: "Tavola has no Kinesis. Read the table's changes through its stream or a trigger.",
    ApproximateCreationDateTimePrecision: precision,
  }
}

export function wrongDestinationState(what: string): DynamoError {
  return validation(`Table is not in a valid state to enable Kinesis Streaming Destination: ${what}`)
}
