/** Wires usage metering and table auto scaling into a server. Most of their code is loaded only when it is needed. */

import type { BackgroundTask } from '../../base/background-task.ts'
import { Periodic } from '../../base/periodic.ts'
import { systemRandom } from '../../base/random.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import { NEVER_ABORTED } from '../../base/signal.ts'
import type { AllTables } from '../../cluster/router/all-tables.ts'
import { realmOf } from '../../cluster/state/records.ts'
import type { ApiDeps } from '../../gateway/http/api-endpoint.ts'
import type { Common } from '../../main/common.ts'
import { SCALABLE_TARGETS } from '../../ports/metadata/keys.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { AdminPage } from '../admin/service.ts'
import { UsageMeter } from '../usage/meter.ts'
import type { ScalableTarget } from './records.ts'
import type { TableScaling } from './table-scaling.ts'

export type ScalingOptions = {
  /** The length of the periods in which consumed units are measured. */
  scalingPeriodSeconds?: number
  usageMonths?: number
}

type Services = Pick<ApiDeps, 'call' | 'telemetry'> & { tables: AllTables }
export type ScalingDeps = Common & Services & { region: string; periodMs: number; months: number }

export type Scaling = { usagePage: AdminPage; controllerTasks: BackgroundTask[] }

const ROUND_MS = 1000
const COLLECT_MS = 60_000
const PRUNE_MS = 6 * 3_600_000

export async function startScaling(
  base: Common,
  options: ScalingOptions,
  services: Services,
  shutdown: Shutdown,
): Promise<Scaling> {
  const { scalingPeriodSeconds = 60, usageMonths: months = 13 } = options
  const deps = { ...base, ...services, region: base.realm.region, periodMs: scalingPeriodSeconds * 1000, months }
  const { clock, logger, metadata, tables } = deps
  const meter = await shutdown.start(new UsageMeter({ ...deps, random: systemRandom }, deps.periodMs))
  deps.telemetry.onNewSeries = (series, table) => meter.track(series, table)
  const collect = async () => (await import('../usage/collect.ts')).collectUsage(deps, tables, clock.now())
  const prune = async () => (await import('./store.ts')).pruneActivities(metadata, clock.now())
  return {
    usagePage: { action: 'GetUsage', read: url => usageJson(url, meter, deps) },
    controllerTasks: [
      new Periodic(clock, COLLECT_MS, collect, err => logger.warn({ err }, 'cannot add up the usage; retrying')),
      new Periodic(clock, PRUNE_MS, prune, err => logger.warn({ err }, 'cannot delete expired scaling activities')),
      tableScalingTask(deps),
    ],
  }
}

async function usageJson(url: string, meter: UsageMeter, deps: ScalingDeps): Promise<string> {
  const { parseQuery, queryUsage } = await import('../usage/query.ts')
  const query = parseQuery(new URLSearchParams(url.split('?')[1]), deps.clock.now())
  await meter.flush()
  return JSON.stringify({ ...query, rows: await queryUsage(deps, query) })
}

/** The task only watches the metadata until the first target is registered. */
function tableScalingTask(deps: ScalingDeps): BackgroundTask {
  const { clock, logger, metadata, region, periodMs } = deps
  const targets = new WatchedMap<ScalableTarget>(SCALABLE_TARGETS, ({ key, value }) =>
    realmOf(key).region === region ? JSON.parse(value) : undefined,
  )
  let scaling: TableScaling | undefined
  let signal = NEVER_ABORTED
  const round = async () => {
    const { TableScaling } = await import('./table-scaling.ts')
    if (!rounds.isStarted) return
    scaling ??= new TableScaling(deps)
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
