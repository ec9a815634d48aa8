/** The list of background tasks that run on the controller, the one elected API server. Each covers all accounts. */

import type { BackgroundTask } from '../../base/async/background-task.ts'
import { ImpairmentMonitor } from '../../cluster/controller/impairments/impairment-monitor.ts'
import type { ProblemMonitor } from '../../cluster/controller/problem-monitor.ts'
import type { RebalancerOptions } from '../../cluster/controller/rebalance/rebalancer.ts'
import { Rebalancer } from '../../cluster/controller/rebalance/rebalancer.ts'
import { Weights } from '../../cluster/controller/rebalance/weights.ts'
import { AutoSplit, type SplitLimits } from '../../cluster/controller/resharding/autosplit.ts'
import { TableLifecycle } from '../../cluster/controller/table-lifecycle.ts'
import { UpgradeCompletion } from '../../cluster/controller/upgrade-completion.ts'
import type { Reporters } from '../../cluster/state/reports/replica-reports.ts'
import type { SecretMetadata } from '../../cluster/state/secrets/secret-metadata.ts'
import type { Common } from '../../gateway/service.ts'
import { encryptionTasks } from '../adapters/encryption.ts'
import type { AssembledApi } from './assemble.ts'
import type { Routing } from './routing.ts'

export type ControllerOptions = SplitLimits & {
  /** The interval at which partitions are checked for splits and merges. */
  growthMs?: number
}

export type ControllerDeps = {
  routing: Routing
  reporters: Reporters
  /** The settings that this server applies while it is the controller. */
  controller: RebalancerOptions
}

type ServerParts = { api: AssembledApi; problems: ProblemMonitor; secrets?: SecretMetadata }

/** Returns the tasks in the order in which they start. */
export async function controllerTasks(
  base: Common,
  options: ControllerOptions,
  { routing, reporters, controller, api, problems, secrets }: ControllerDeps & ServerParts,
): Promise<BackgroundTask[]> {
  const deps = { ...base, ...routing, reporters, tables: api.tables, weights: new Weights() }
  return [
    new TableLifecycle(base.metadata, routing.placement, base.clock, base.logger),
    ...api.controllerTasks,
    new AutoSplit(deps, options, options.growthMs),
    new ImpairmentMonitor(base),
    new Rebalancer(deps, controller),
    new UpgradeCompletion(base, controller.repairAfterMs),
    problems,
    ...(await encryptionTasks(base, reporters, api.stores.objects, secrets)),
  ]
}
