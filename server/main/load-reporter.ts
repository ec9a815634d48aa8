/** Publishes the load of a server or storage node while the operator asks for it. */
import { systemFiles } from '../base/filesystem.ts'
import { Periodic } from '../base/periodic.ts'
import { LOAD_REQUEST, LOADS, type LoadRecord, type LoadRequest } from '../cluster/state/scaling-records.ts'
import { WatchedMap } from '../ports/metadata/watched-map.ts'
import type { Definition } from '../telemetry/definition.ts'
import type { MergedMetrics } from '../telemetry/merged-metrics.ts'
import type { Common } from './common.ts'

/** `calls` counts the calls that the node has received since its start. */
export type StorageLoad = { node: string; folder: string | undefined; calls(): number }

type Counters = { seconds: number; cpu: number; requests: number }

export class LoadReporter {
  readonly #base: Common
  readonly #metrics: MergedMetrics
  readonly #storage: StorageLoad | undefined
  readonly #request = new WatchedMap<LoadRequest>(LOAD_REQUEST)
  readonly #periodic: Periodic
  #previous: Counters | undefined

  constructor(base: Common, metrics: MergedMetrics, storage?: StorageLoad) {
    this.#base = base
    this.#metrics = metrics
    this.#storage = storage
    const interval = () => this.#request.get('')?.intervalMs ?? 0
    this.#periodic = new Periodic(
      base.clock,
      interval,
      () => this.#report(),
      err => base.logger.debug({ err }, 'cannot report the load'),
    )
  }

  start(): Promise<void> {
    return this.#request.start(this.#base.metadata, () => {
      this.#previous = undefined
      if (this.#request.has('')) this.#periodic.start()
      else this.#periodic.stop()
    })
  }

  stop(): void {
    this.#request.stop()
    this.#periodic.stop()
  }

  async #report(): Promise<void> {
    const [before, now] = [this.#previous, await this.#counters()]
    this.#previous = now
    const { lease } = this.#base.leaseKeeper
    if (!before || !lease) return
    // The count of requests falls when a table is deleted.
    const rate = (name: keyof Counters) => Math.max(0, now[name] - before[name]) / (now.seconds - before.seconds)
    const { node, folder } = this.#storage ?? {}
    const disk = folder === undefined ? undefined : await systemFiles.space(folder)
    const record: LoadRecord = { node, cores: rate('cpu'), requests: rate('requests'), disk }
    await this.#base.metadata.commit({
      guards: [],
      puts: [{ key: LOADS + lease.id, value: JSON.stringify(record), lease }],
    })
  }

  async #counters(): Promise<Counters> {
    const definitions = await this.#metrics.definitions()
    return {
      seconds: this.#base.clock.monotonic() / 1000,
      cpu: await total(definitions, 'tavola_processes_cpu_seconds_total'),
      requests: this.#storage?.calls() ?? (await total(definitions, 'tavola_successful_request_latency_seconds')),
    }
  }
}

async function total(definitions: Definition[], metric: string): Promise<number> {
  const readings = await definitions.find(({ name }) => name === metric)!.read()
  return [...readings].reduce((sum, { value }) => sum + (typeof value === 'number' ? value : value.count), 0)
}
