/** Runs the migrations in the main process of a storage node. */
import { UnreachableError } from '../../base/fatal-error.ts'
import { RocksEngine } from '../../engine/store/engines/rocksdb/rocksdb.ts'
import { migrateCluster, migrateFolder } from '../../migrations/list.ts'
import { LogUnavailable } from '../../ports/log/log.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { type ClusterOptions, type LogOptions, natsLogsOf } from '../adapters/cluster-adapters.ts'
import { partitionsFolder } from '../adapters/data-folder.ts'
import { explainUnreachable } from '../common.ts'
import { type WaitOptions, whileNotReady } from '../waiting.ts'

type Options = ClusterOptions & LogOptions & WaitOptions

/** Errors: FatalError. */
export async function migrateOwnFolder(options: Options): Promise<void> {
  const { logger, dataDir } = options
  const engine = new RocksEngine(logger)
  const reason = 'This process is starting, and converts its files. Its log shows the progress.'
  await migrateFolder({ folder: await partitionsFolder(dataDir), engine, logger }, work =>
    whileNotReady(reason, options, work).finally(() => engine.close()),
  )
}

/** Errors: UnreachableError; FatalError. */
export async function migrateRecordsAndLogs(options: Options, metadata: Metadata): Promise<void> {
  const nats = options.log === 'jetstream' ? natsLogsOf(options) : undefined
  await migrateCluster({ metadata, logger: options.logger, storage: { nats } }).catch(error => {
    if (!(error instanceof LogUnavailable)) return explainUnreachable(error)
    throw new UnreachableError('NATS', `The logs cannot be migrated, because NATS does not answer (${error.message}).`)
  })
}
