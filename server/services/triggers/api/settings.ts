/** Converts an event source mapping request to a trigger's settings. */
import type { TriggerSettings } from '../records.ts'
import { parseTarget } from '../targets.ts'
import { invalidValue } from './errors.ts'
import { filtersOf } from './filters.ts'
import type { TriggerCall } from './operation.ts'
import { inapplicable, type SettingsInput, unsupported } from './shape.ts'

export const DEFAULTS: Omit<TriggerSettings, 'startingPosition'> = {
  batchSize: 100,
  batchingWindowSeconds: 0,
  parallelization: 1,
  maximumAgeSeconds: -1,
  maximumRetries: -1,
  bisect: false,
  tumblingSeconds: 0,
  reportsFailures: false,
  filters: [],
  limits: {},
}

/**
 * Omitted settings keep their values.
 * Errors: InvalidParameterValueException.
 */
export function changedSettings(current: TriggerSettings, input: SettingsInput): TriggerSettings {
  checkSupported(input)
  const { DestinationConfig, FilterCriteria, Limits, Signing, FunctionResponseTypes } = input
  const age = input.MaximumRecordAgeInSeconds
  if (age !== undefined && age >= 0 && age < 60)
    throw invalidValue('MaximumRecordAgeInSeconds must be -1, or from 60 to 604800.')
  return {
    startingPosition: current.startingPosition,
    batchSize: input.BatchSize ?? current.batchSize,
    batchingWindowSeconds: input.MaximumBatchingWindowInSeconds ?? current.batchingWindowSeconds,
    parallelization: input.ParallelizationFactor ?? current.parallelization,
    maximumAgeSeconds: age ?? current.maximumAgeSeconds,
    maximumRetries: input.MaximumRetryAttempts ?? current.maximumRetries,
    bisect: input.BisectBatchOnFunctionError ?? current.bisect,
    tumblingSeconds: input.TumblingWindowInSeconds ?? current.tumblingSeconds,
    reportsFailures: FunctionResponseTypes ? FunctionResponseTypes.length > 0 : current.reportsFailures,
    filters: FilterCriteria ? filtersOf(FilterCriteria, current.filters) : current.filters,
    onFailure: DestinationConfig ? onFailureOf(DestinationConfig) : current.onFailure,
    limits: Limits
      ? {
          concurrency: Limits.MaximumConcurrency,
          perSecond: Limits.InvocationsPerSecond,
          timeoutSeconds: Limits.TimeoutInSeconds,
        }
      : current.limits,
    signing: Signing ? signingOf(Signing) : current.signing,
  }
}

function checkSupported(input: Record<string, unknown>): void {
  const name =
    Object.keys(inapplicable).find(name => input[name] !== undefined) ??
    Object.keys(unsupported).find(name => !isEmpty(input[name]))
  if (name)
    throw invalidValue(`${name} is not supported for event source mappings in Tavola. Remove it from the request.`)
}

/** Infrastructure tools send empty values to reset settings that they do not use. */
function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0
  return typeof value === 'object' && value !== null
    ? Object.values(value).every(isEmpty)
    : value === undefined || value === ''
}

/** An empty `Signing` restores the API servers' default signature. */
function signingOf({ KeyId, Secret }: NonNullable<SettingsInput['Signing']>): TriggerSettings['signing'] {
  if (Secret !== undefined) return { keyId: KeyId ?? 'tavola', secret: Secret }
  if (KeyId !== undefined) throw invalidValue('Signing must have a Secret.')
  return undefined
}

function onFailureOf(config: NonNullable<SettingsInput['DestinationConfig']>): string | undefined {
  if (config.OnSuccess?.Destination)
    throw invalidValue('Unsupported DestinationConfig parameter for given event source mapping type.')
  return config.OnFailure?.Destination || undefined
}

/** Errors: InvalidParameterValueException if the function or the failure destination cannot be called. */
export async function checkTargets(input: SettingsInput & { FunctionName?: string }, call: TriggerCall): Promise<void> {
  for (const name of [input.FunctionName, input.DestinationConfig?.OnFailure?.Destination])
    if (name) await checkTarget(name, call)
}

async function checkTarget(name: string, call: TriggerCall): Promise<void> {
  const target = parseTarget(name)
  if (!target)
    throw invalidValue(`${name} is not a valid target. Use a function name or ARN, a URL or a nats: subject.`)
  const refusal = await call.refusal(target)
  if (refusal !== undefined) throw invalidValue(`${name} cannot be called: ${refusal}.`)
}
