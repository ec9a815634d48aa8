/** Backups, point-in-time recovery, exports, imports, bulk puts and reverts. The controller runs their jobs. */

import type { RequestContext } from '../../gateway/operation.ts'
import { DYNAMODB_JSON } from '../../gateway/protocols/aws-json.ts'
import { TABLE_PAGES } from '../../gateway/protocols/pages.ts'
import { api, perAccount, type Server, type StartedService } from '../../gateway/service.ts'
import { convertImportedItem } from '../../gateway/shape/attribute-value.ts'
import { jobMetrics } from '../../telemetry/node-metrics.ts'
import * as operations from './api/operations.ts'
import { progressPages } from './api/progress.ts'
import { CopyTask } from './installations/copy-task.ts'
import type { Parallelism } from './parallel/parallelism.ts'
import { backupServices } from './services.ts'

type BackupOptions = {
  backupStore?: string
  adoptBackups?: boolean
  acceptBackupStore?: string
  buckets?: string
  splitBytes: number
  /** The simulation replaces the sizes and the threads, so that its tiny tables take the paths of large ones. */
  parallelism?: Partial<Parallelism>
}

const SMALL_BYTES = 1024 * 1024

export async function backup(
  server: Server,
  { adoptBackups, acceptBackupStore, backupStore, buckets, splitBytes, parallelism }: BackupOptions,
): Promise<StartedService> {
  const { bulk, stores, group, placement, reporters, shutdown } = server
  const parallelDeps = {
    placement,
    // Only a main process runs jobs, and it has reporters.
    reporters: reporters!,
    smallBytes: SMALL_BYTES,
    splitBytes,
    hasOwnStore: backupStore === undefined,
    hasOwnBuckets: buckets === undefined,
    ...parallelism,
  }
  const { runner, worker, metrics, servicesOf, stop } = backupServices({
    ...server,
    ...stores,
    items: bulk.items,
    admitBulk: bulk.admit,
    writeCapacity: bulk.writeCapacity,
    jobBudget: bulk.budget,
    bytesLeft: bulk.bytesLeft,
    parallelDeps,
    adoptBackups,
    acceptBackupStore,
    isFolderStore: backupStore?.startsWith('file:'),
    checkJson: convertImportedItem,
    inMain: group.inMain,
  })
  shutdown.add(stop)
  // Otherwise only the controller runs parts, and it starts the worker when it has some.
  if (group.isMain && !parallelDeps.hasOwnStore) await worker.start()
  const backupOf = perAccount(servicesOf)
  const callOf = (context: RequestContext) => ({
    ...server.callOf(context),
    caller: context.caller,
    backup: backupOf(context.account),
  })
  const { guardedStore: store } = stores
  const { encryption } = server
  const copying = store && encryption ? [new CopyTask({ ...server, encryption, store, adoptBackups })] : []
  return {
    apis: [
      api({ protocol: DYNAMODB_JSON, operations: Object.values(operations), callOf }),
      api({ protocol: TABLE_PAGES, operations: progressPages(server.metadata), callOf }),
    ],
    controllerTasks: [runner, ...copying],
    metrics: [...jobMetrics(() => runner.jobs()), ...metrics],
  }
}
