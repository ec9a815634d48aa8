/** The parts that every process has, whatever its role. */

import type { Shutdown } from '../base/async/shutdown.ts'
import type { Clock } from '../base/clock.ts'
import { FatalError } from '../base/fatal-error.ts'
import type { Logger } from '../base/logger.ts'
import { systemRandom } from '../base/random.ts'
import { untraced } from '../base/tracer.ts'
import { LeaseKeeper } from '../cluster/state/lease-keeper.ts'
import { DEFAULT_ACCOUNT } from '../data/model/account.ts'
import type { Common } from '../gateway/service.ts'
import { type Metadata, MetadataUnavailable } from '../ports/metadata/metadata.ts'
import { type EncryptionOptions, openTableKeys } from './adapters/encryption.ts'

export type CommonOptions = EncryptionOptions & {
  region: string
  /** Whether traces are sent to the destination in the OTEL_* variables. */
  traces?: boolean
  logger: Logger
}

export type RunningNode = {
  /** The HTTP address, for example `http://127.0.0.1:8000`. */
  endpoint: string
  /** Finishes the requests in progress, makes all files durable and releases the data folder. */
  close(): Promise<void>
  /** Resolves after a recovery, or when an upgrade has locked this version out. The node must then start again. */
  superseded?: Promise<void>
}

/** `shutdown` closes the metadata, too. Errors: FatalError, if it can't be reached. */
export async function openCommon<C extends Clock>(
  options: CommonOptions,
  metadata: Metadata,
  clock: C,
  shutdown: Shutdown,
): Promise<Common & { clock: C }> {
  const common = await createCommon(options, metadata, clock, shutdown)
  await shutdown.start(common.leaseKeeper).catch(explainUnreachable)
  return common
}

/** Works like `openCommon`, but takes no lease. */
export async function createCommon<C extends Clock>(
  options: CommonOptions,
  metadata: Metadata,
  clock: C,
  shutdown: Shutdown,
): Promise<Common & { clock: C }> {
  const { region, logger } = options
  const requests = options.traces
    ? (await import('../telemetry/opentelemetry.ts')).startOpenTelemetry(logger)
    : undefined
  shutdown.add(() => requests?.close())
  shutdown.add(() => metadata.close())
  const leaseKeeper = new LeaseKeeper(metadata, clock, logger)
  const realm = { account: DEFAULT_ACCOUNT, region }
  const encryption = await openTableKeys({ metadata, clock, logger }, options)
  await shutdown.start(encryption).catch(explainUnreachable)
  return {
    metadata,
    leaseKeeper,
    encryption,
    realm,
    clock,
    random: systemRandom,
    tracer: requests ?? untraced,
    requests,
    logger,
  }
}

export function explainUnreachable(error: Error): never {
  throw error instanceof MetadataUnavailable
    ? new FatalError(`The metadata cannot be reached: ${error.message}.`)
    : error
}
