/** Measures the capacity that each table consumes, and reports it by day or month. Most code is loaded on demand. */

import { Periodic } from '../../base/async/periodic.ts'
import { passedTime } from '../../base/clock.ts'
import { adminPage } from '../../gateway/permissions/declare.ts'
import { ADMIN_PAGES } from '../../gateway/protocols/pages.ts'
import { api, type Server, type StartedService } from '../../gateway/service.ts'
import { UsageMeter } from './meter.ts'
import { TableSizes } from './table-sizes.ts'

export type UsageOptions = {
  /** The length of the periods in which consumed units are measured. */
  scalingPeriodSeconds?: number
  usageMonths?: number
}

const COLLECT_MS = 60_000

export function usagePeriodMs({ scalingPeriodSeconds = 60 }: UsageOptions): number {
  return scalingPeriodSeconds * 1000
}

export async function usage(server: Server, options: UsageOptions): Promise<StartedService> {
  const { clock, logger, tables, telemetry, shutdown } = server
  const deps = { ...server, region: server.realm.region, months: options.usageMonths ?? 13 }
  const meter = await shutdown.start(new UsageMeter(deps, usagePeriodMs(options)))
  telemetry.onNewSeries = (series, table) => meter.track(series, table)
  const report = adminPage('GetUsage', '/admin/usage', async parameters => {
    const { parseQuery, queryUsage } = await import('./query.ts')
    const query = parseQuery(new URLSearchParams(parameters), clock.now())
    await meter.flush()
    return { ...query, rows: await queryUsage(deps, query) }
  })
  const sources = { tables, sizes: new TableSizes(server) }
  const collect = async () => (await import('./collect.ts')).collectUsage(deps, sources, passedTime(clock))
  return {
    apis: [api({ protocol: ADMIN_PAGES, operations: [report], callOf: context => context })],
    controllerTasks: [
      new Periodic(clock, COLLECT_MS, collect, err => logger.warn({ err }, 'cannot add up the usage; retrying')),
    ],
  }
}
