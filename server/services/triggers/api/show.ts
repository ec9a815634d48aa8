/** Describes a trigger as an event source mapping of the Lambda API. */
import { shardsOf } from '../../streams/shards.ts'
import { functionArnOf, mappingArnOf, streamArnOf } from '../names.ts'
import type { TriggerRecord } from '../records.ts'
import type { TriggerCall } from './operation.ts'

const SECOND = 1000
const NOTHING_YET = 'No records processed'
const ENDED =
  'PROBLEM: The stream has ended, because it was disabled or its table was deleted. Create a trigger for a new stream.'

export async function showTrigger(record: TriggerRecord, call: TriggerCall): Promise<object> {
  const { id, settings, state, changedAt, functionName } = record
  const { limits, onFailure, filters, signing } = settings
  const place = { account: call.account, region: call.region }
  const { result, filtered, ended } = await call.triggers.progress(id)
  const hasEnded = state === 'Enabled' && hasNoMoreRecords(record, ended, call)
  return {
    UUID: id,
    StartingPosition: settings.startingPosition,
    NotBefore: record.notBefore === undefined ? undefined : record.notBefore / SECOND,
    BatchSize: settings.batchSize,
    MaximumBatchingWindowInSeconds: settings.batchingWindowSeconds,
    ParallelizationFactor: settings.parallelization,
    EventSourceArn: streamArnOf(place, record),
    FilterCriteria: filters.length === 0 ? undefined : { Filters: filters.map(Pattern => ({ Pattern })) },
    FunctionArn: functionArnOf(place, functionName),
    LastModified: changedAt / SECOND,
    LastProcessingResult: hasEnded ? ENDED : (result ?? resultBeforeFirstCall(filtered)),
    State: hasEnded ? 'Disabled' : state,
    StateTransitionReason: hasEnded ? 'Lambda action' : 'User action',
    DestinationConfig: { OnFailure: onFailure === undefined ? {} : { Destination: onFailure } },
    MaximumRecordAgeInSeconds: settings.maximumAgeSeconds,
    BisectBatchOnFunctionError: settings.bisect,
    MaximumRetryAttempts: settings.maximumRetries,
    TumblingWindowInSeconds: settings.tumblingSeconds,
    FunctionResponseTypes: settings.reportsFailures ? ['ReportBatchItemFailures'] : [],
    EventSourceMappingArn: mappingArnOf(place, id),
    Limits:
      Object.values(limits).filter(limit => limit !== undefined).length === 0
        ? undefined
        : {
            MaximumConcurrency: limits.concurrency,
            InvocationsPerSecond: limits.perSecond,
            TimeoutInSeconds: limits.timeoutSeconds,
          },
    FilteredRecords: filters.length > 0 || filtered > 0 ? filtered : undefined,
    // The secret is never returned.
    Signing: signing && { KeyId: signing.keyId },
  }
}

/** A stream stays readable for a day after its end, and its trigger delivers the rest. */
function hasNoMoreRecords({ table, label }: TriggerRecord, delivered: ReadonlySet<string>, call: TriggerCall): boolean {
  const stream = call.streams.find(table, label)
  return !stream || (stream.status === 'DISABLED' && shardsOf(stream).every(({ id }) => delivered.has(id)))
}

/** AWS clients hide `FilteredRecords`, so a trigger that has dropped everything also says so in its result. */
function resultBeforeFirstCall(filtered: number): string {
  return filtered === 0 ? NOTHING_YET : `${NOTHING_YET} (${filtered} filtered out)`
}
