/** Converts a StreamTrigger to requests of the Lambda API. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Signing, TriggerRecord, TriggerSettings } from '../../server/services/triggers/records.ts'
import { targetKey } from '../../server/services/triggers/targets.ts'
import type { Secret } from '../kube/objects.ts'
import type { StreamTrigger, StreamTriggerSpec } from '../resources/stream-trigger.ts'

/** The desired state of a mapping, without the immutable starting position. */
export type DesiredTrigger = Pick<TriggerRecord, 'functionName' | 'enabled'> & {
  settings: Omit<TriggerSettings, 'startingPosition'>
}

const KEY_ID = 'tavola'

export function desiredTrigger(spec: StreamTriggerSpec, signing: Signing | undefined): DesiredTrigger {
  const { maximumConcurrency: concurrency, invocationsPerSecond: perSecond, timeoutSeconds } = spec.limits ?? {}
  return {
    functionName: spec.target,
    enabled: spec.enabled,
    settings: {
      batchSize: spec.batchSize,
      batchingWindowSeconds: spec.batchingWindowSeconds,
      parallelization: spec.parallelizationFactor,
      maximumAgeSeconds: spec.maximumRecordAgeSeconds,
      maximumRetries: spec.maximumRetryAttempts,
      bisect: spec.bisectBatchOnFunctionError,
      tumblingSeconds: spec.tumblingWindowSeconds,
      reportsFailures: spec.reportBatchItemFailures,
      filters: spec.filters ?? [],
      // The API treats an empty destination as none.
      onFailure: spec.onFailure === '' ? undefined : spec.onFailure,
      limits: { concurrency, perSecond, timeoutSeconds },
      signing,
    },
  }
}

export function matchesSpec(
  record: TriggerRecord,
  { functionName, enabled, settings: desired }: DesiredTrigger,
): boolean {
  const { startingPosition: _, ...settings } = record.settings
  const plain = (value: object) => JSON.parse(JSON.stringify(value))
  return (
    record.functionName === functionName &&
    record.enabled === enabled &&
    isDeepStrictEqual(plain(settings), plain(desired))
  )
}

/** Returns the request members for creating or updating a mapping. All are sent, so that no old value remains. */
export function mappingInput({ functionName, enabled, settings }: DesiredTrigger): object {
  const { limits, onFailure, signing } = settings
  return {
    FunctionName: functionName,
    Enabled: enabled,
    BatchSize: settings.batchSize,
    MaximumBatchingWindowInSeconds: settings.batchingWindowSeconds,
    ParallelizationFactor: settings.parallelization,
    MaximumRecordAgeInSeconds: settings.maximumAgeSeconds,
    MaximumRetryAttempts: settings.maximumRetries,
    BisectBatchOnFunctionError: settings.bisect,
    TumblingWindowInSeconds: settings.tumblingSeconds,
    FunctionResponseTypes: settings.reportsFailures ? ['ReportBatchItemFailures'] : [],
    FilterCriteria: { Filters: settings.filters.map(Pattern => ({ Pattern })) },
    DestinationConfig: { OnFailure: onFailure === undefined ? {} : { Destination: onFailure } },
    Limits: {
      MaximumConcurrency: limits.concurrency,
      InvocationsPerSecond: limits.perSecond,
      TimeoutInSeconds: limits.timeoutSeconds,
    },
    Signing: signing ? { KeyId: signing.keyId, Secret: signing.secret } : {},
  }
}

/** Returns undefined if the Secret lacks the key `secret`. The key `keyId` is optional. */
export function signingOf({ data = {} }: Secret): Signing | undefined {
  const text = (name: string) => {
    const encoded = Object.hasOwn(data, name) ? data[name] : undefined
    return encoded === undefined ? undefined : Buffer.from(encoded, 'base64').toString()
  }
  const secret = text('secret')
  return secret ? { keyId: text('keyId') || KEY_ID, secret } : undefined
}

/**
 * Returns another trigger that has priority for the same table and target: the owner of the mapping `owned`, or else an
 * older one.
 */
export function rivalOf(
  trigger: StreamTrigger,
  all: StreamTrigger[],
  owned: string | undefined,
): StreamTrigger | undefined {
  const { tableName } = trigger.spec
  const target = targetKey(trigger.spec.target)
  const holds = ({ status }: StreamTrigger) => owned !== undefined && status?.uuid === owned
  if (holds(trigger)) return undefined
  const rivals = all.filter(
    ({ metadata, spec }) =>
      metadata.uid !== trigger.metadata.uid && spec.tableName === tableName && targetKey(spec.target) === target,
  )
  return rivals.find(holds) ?? rivals.find(rival => ageOf(rival) < ageOf(trigger))
}

function ageOf({ metadata }: StreamTrigger): string {
  return `${metadata.creationTimestamp} ${metadata.namespace}/${metadata.name}`
}
