/** The list of background tasks that run on the controller, the one elected API server. Each covers all accounts. */
import type { BackgroundTask } from '../../base/background-task.ts'
import { systemRandom } from '../../base/random.ts'
import type { ProblemMonitor } from '../../cluster/controller/problem-monitor.ts'
import { Rebalancer } from '../../cluster/controller/rebalance/rebalancer.ts'
import { AutoSplit, type SplitLimits } from '../../cluster/controller/resharding/autosplit.ts'
import { TableLifecycle } from '../../cluster/controller/table-lifecycle.ts'
import type { ControllerRecord } from '../../cluster/state/records.ts'
import type { Reporters } from '../../cluster/state/replica-reports.ts'
import { encryptionTasks } from '../adapters/encryption.ts'
import type { Common } from '../common.ts'
import type { RequestPath } from './assemble.ts'
import type { Routing } from './routing.ts'

export type ControllerOptions = SplitLimits & {
  /** The interval at which partitions are checked for splits and merges. */
  growthMs?: number
}

export type ControllerDeps = {
  routing: Routing
  reporters: Reporters
  /** The settings that this server applies while it is the controller. */
  controller: ControllerRecord
}

/** Returns the tasks in the order in which they start. */
export async function controllerTasks(
  base: Common,
  options: ControllerOptions,
  { routing, reporters, controller, path, problems }: ControllerDeps & { path: RequestPath; problems: ProblemMonitor },
): Promise<BackgroundTask[]> {
  const deps = { ...base, ...routing, reporters, tables: path.tables, random: systemRandom }
  return [
    new TableLifecycle(base.metadata, routing.placement, base.clock, base.logger),
    path.tokens,
    path.deletedTables.cleanup,
    path.backup.runner,
    new AutoSplit(deps, options, options.growthMs),
    new Rebalancer(deps, controller),
    ...path.scaling.controllerTasks,
    problems,
    ...(await encryptionTasks(base, reporters, path.backup.objects)),
  ]
}
