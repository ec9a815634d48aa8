/** Application Auto Scaling for tables and indexes. Most of its code is loaded only when it is needed. */

import type { BackgroundTask } from '../../base/async/background-task.ts'
import { Periodic } from '../../base/async/periodic.ts'
import { NEVER_ABORTED } from '../../base/async/signal.ts'
import { passedTime } from '../../base/clock.ts'
import { realmOf } from '../../cluster/state/records.ts'
import type { RequestContext } from '../../gateway/operation.ts'
import { awsJson11 } from '../../gateway/protocols/aws-json.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import { SCALABLE_TARGETS } from '../../ports/metadata/keys.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { type UsageOptions, usagePeriodMs } from '../usage/service.ts'
import type { ScalingCall } from './api/operation.ts'
import type { ScalableTarget } from './records.ts'
import { pruneActivities, TargetStore } from './store.ts'
import type { TableScaling } from './table-scaling.ts'

const SCALING_JSON = awsJson11('AnyScaleFrontendService', 'application-autoscaling')
const ROUND_MS = 1000
const PRUNE_MS = 6 * 3_600_000

export function autoScaling(server: Server, options: UsageOptions): StartedService {
  const { clock, logger, metadata } = server
  const callOf = (context: RequestContext): ScalingCall => {
    const { database, account, region } = server.callOf(context)
    return { database, account, region, store: new TargetStore(metadata, { account, region }), now: clock.now() }
  }
  const operations = async () => Object.values(await import('./api/operations.ts'))
  const prune = () => pruneActivities(metadata, passedTime(clock))
  return {
    apis: [api({ protocol: SCALING_JSON, operations, callOf })],
    controllerTasks: [
      new Periodic(clock, PRUNE_MS, prune, err => logger.warn({ err }, 'cannot delete expired scaling activities')),
      tableScalingTask(server, usagePeriodMs(options)),
    ],
  }
}

/** The task only watches the metadata until the first target is registered. */
function tableScalingTask(server: Server, periodMs: number): BackgroundTask {
  const { clock, logger, metadata, realm } = server
  const targets = new WatchedMap<ScalableTarget>(SCALABLE_TARGETS, ({ key, value }) =>
    realmOf(key).region === realm.region ? JSON.parse(value) : undefined,
  )
  let scaling: TableScaling | undefined
  let signal = NEVER_ABORTED
  const round = async () => {
    const { TableScaling } = await import('./table-scaling.ts')
    if (!rounds.isStarted) return
    scaling ??= new TableScaling(server, periodMs)
    await scaling.round([...targets.values()], signal)
  }
  const rounds: Periodic = new Periodic(clock, Math.min(ROUND_MS, periodMs / 4), round, err =>
    logger.warn({ err }, 'auto scaling failed; retrying'),
  )
  return {
    start(controller) {
      signal = controller
      return targets.start(metadata, () => targets.size > 0 && rounds.start())
    },
    stop() {
      targets.stop()
      rounds.stop()
      scaling?.stop()
      scaling = undefined
    },
  }
}
