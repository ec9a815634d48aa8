/** Publishes the load of a server or storage node while the operator asks for it. */

import { systemFiles } from '../base/files/filesystem.ts'
import { rateReporter } from '../cluster/state/reports/rate-reporter.ts'
import type { LoadRecord, LoadRequest } from '../cluster/state/reports/scaling-records.ts'
import type { Common } from '../gateway/service.ts'
import { LOAD_REQUEST, LOADS } from '../ports/metadata/keys.ts'
import type { Definition } from '../telemetry/definition.ts'
import type { MergedMetrics } from '../telemetry/merged-metrics.ts'

/** `calls` counts the calls that the node has received since its start. */
type StorageCounters = { node: string; folder: string | undefined; calls(): number }

export function loadReporter(base: Common, metrics: MergedMetrics, storage?: StorageCounters) {
  return rateReporter(base, {
    demandKey: LOAD_REQUEST,
    prefix: LOADS,
    intervalMs: ({ intervalMs }: LoadRequest) => intervalMs,
    async sample() {
      const definitions = await metrics.definitions()
      return {
        seconds: base.clock.monotonic() / 1000,
        cpu: await total(definitions, 'tavola_processes_cpu_seconds_total'),
        requests: storage?.calls() ?? (await total(definitions, 'tavola_successful_request_latency_seconds')),
      }
    },
    async between(before, now): Promise<LoadRecord> {
      // The count of requests falls when a table is deleted.
      const rate = (name: 'cpu' | 'requests') => Math.max(0, now[name] - before[name]) / (now.seconds - before.seconds)
      const { node, folder } = storage ?? {}
      const disk = folder === undefined ? undefined : await systemFiles.space(folder)
      return { node, cores: rate('cpu'), requests: rate('requests'), disk }
    },
    onError: err => base.logger.debug({ err }, 'cannot report the load'),
  })
}

async function total(definitions: Definition[], metric: string): Promise<number> {
  const readings = await definitions.find(({ name }) => name === metric)!.read()
  return [...readings].reduce((sum, { value }) => sum + (typeof value === 'number' ? value : value.count), 0)
}
