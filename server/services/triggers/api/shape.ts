/** Shapes that the operations on event source mappings share. */
import {
  boolean,
  double,
  enumeration,
  type Infer,
  integer,
  list,
  string,
  structure,
  timestamp,
} from '../../../gateway/shape/shape.ts'

export const functionName = string({ min: 1, max: 2048 })
export const uuid = string({ min: 1, max: 64 })

const destination = structure({ Destination: string({ max: 2048 }) }, { name: 'OnFailure' })

const opaque = structure({})

/** These members configure other event sources, KMS or CloudWatch. They are refused unless they are empty. */
export const unsupported = {
  KMSKeyArn: string(),
  MetricsConfig: structure({ Metrics: list(enumeration(['EventCount', 'ErrorCount', 'KafkaMetrics'])) }),
  LoggingConfig: structure({ SystemLogLevel: enumeration(['DEBUG', 'INFO', 'WARN']) }),
  ScalingConfig: structure({ MaximumConcurrency: integer() }),
  ProvisionedPollerConfig: structure({
    MinimumPollers: integer(),
    MaximumPollers: integer(),
    PollerGroupName: string(),
  }),
  Topics: list(string()),
  Queues: list(string()),
  SourceAccessConfigurations: list(opaque),
} as const

/** These members do not apply to a DynamoDB stream and are refused whatever they contain. */
export const inapplicable = {
  StartingPositionTimestamp: timestamp(),
  SelfManagedEventSource: opaque,
  AmazonManagedKafkaEventSourceConfig: opaque,
  SelfManagedKafkaEventSourceConfig: opaque,
  DocumentDBEventSourceConfig: opaque,
} as const

/** Both creation and update accept these settings. `Limits` and `Signing` are Tavola's extensions. */
export const settings = {
  ...unsupported,
  ...inapplicable,
  Enabled: boolean(),
  BatchSize: integer({ min: 1, max: 10_000 }),
  MaximumBatchingWindowInSeconds: integer({ min: 0, max: 300 }),
  ParallelizationFactor: integer({ min: 1, max: 10 }),
  MaximumRecordAgeInSeconds: integer({ min: -1, max: 604_800 }),
  MaximumRetryAttempts: integer({ min: -1, max: 10_000 }),
  BisectBatchOnFunctionError: boolean(),
  TumblingWindowInSeconds: integer({ min: 0, max: 900 }),
  FunctionResponseTypes: list(enumeration(['ReportBatchItemFailures']), { max: 1 }),
  FilterCriteria: structure(
    { Filters: list(structure({ Pattern: string({ min: 0, max: 4096 }) }, { name: 'Filter' })) },
    { name: 'FilterCriteria' },
  ),
  DestinationConfig: structure({ OnFailure: destination, OnSuccess: destination }, { name: 'DestinationConfig' }),
  Limits: structure(
    {
      MaximumConcurrency: integer({ min: 1, max: 1000 }),
      InvocationsPerSecond: double({ min: 0.01, max: 100_000 }),
      TimeoutInSeconds: integer({ min: 1, max: 290 }),
    },
    { name: 'Limits' },
  ),
  Signing: structure(
    { KeyId: string({ min: 1, max: 128 }), Secret: string({ min: 1, max: 1024 }) },
    { name: 'Signing' },
  ),
} as const

const shape = structure(settings)
export type SettingsInput = Infer<typeof shape>
