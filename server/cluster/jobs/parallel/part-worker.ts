/**
 * Runs the parts of jobs on an API server. A part is claimed with a key that is bound to the server's lease, and
 * its checkpoints are guarded by that claim. The controller takes parts only if no other server can.
 */

import { Aborted, abortedWhen } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { JOB_CLAIMS, JOB_PARTS, JOB_STEPS, RUNNERS } from '../../../ports/metadata/keys.ts'
import type { Lease, Metadata, VersionGuard } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import type { LeaseKeeper } from '../../state/lease-keeper.ts'
import { Supervisor } from '../supervisor.ts'
import {
  claimKey,
  type ErrorClass,
  type PartRecord,
  type PartWork,
  partKey,
  partName,
  recordError,
  type StepRecord,
} from './records.ts'

export type PartWorkerDeps = {
  metadata: Metadata
  leaseKeeper: Pick<LeaseKeeper, 'lease'>
  clock: Clock
  logger: Logger
  errorClasses: ErrorClass[]
  /** The time between the checkpoints of a part. */
  saveMs?: number
  isController(): boolean
  /** Returns the work of a step's parts, or undefined if this version does not know the step. */
  workOf(step: string): PartWork | undefined
}

type Published = StepRecord & { attempt: string; guard: VersionGuard }

/** Each part holds a few batches or objects in memory. */
export const PARTS_AT_ONCE = 4
const ROUND_MS = 2000
export const SAVE_MS = 2000
/** After a lost claim, the caches get this long to show it. */
const LAG_MS = 50

export class PartWorker {
  readonly #deps: PartWorkerDeps
  readonly #steps = new WatchedMap<Published>(JOB_STEPS, ({ key, value, version }) => ({
    ...JSON.parse(value),
    attempt: key.slice(JOB_STEPS.length),
    guard: { key, version },
  }))
  /** The parts that are done or have failed. */
  readonly #ended = new WatchedMap(JOB_PARTS, ({ value }) => hasEnded(JSON.parse(value)) || undefined)
  readonly #claims = new WatchedMap<string>(JOB_CLAIMS)
  readonly #servers = new WatchedMap(RUNNERS, () => true)
  readonly #supervisor: Supervisor
  /** The attempts by the names of their running parts. */
  readonly #running = new Map<string, string>()
  readonly #stopping = new AbortController()
  #starting: Promise<void> | undefined
  #runs = 0

  constructor(deps: PartWorkerDeps) {
    this.#deps = deps
    this.#supervisor = new Supervisor(deps, {
      intervalMs: ROUND_MS,
      round: async () => this.#round(),
      onError: this.#warn,
    })
  }

  /** It may be called again. Errors: MetadataUnavailable. */
  start(): Promise<void> {
    this.#starting ??= this.#start().catch(error => {
      this.#starting = undefined
      throw error
    })
    return this.#starting
  }

  async #start(): Promise<void> {
    for (const map of this.#maps) await map.start(this.#deps.metadata, () => void this.#supervisor.poll())
    if (this.#stopping.signal.aborted) return this.stop()
    await this.#supervisor.start()
    await this.#supervisor.poll()
  }

  /** Resolves when the running parts have stopped. Others continue them from their checkpoints. */
  stop(): Promise<void> {
    this.#stopping.abort()
    for (const map of this.#maps) map.stop()
    return this.#supervisor.stop()
  }

  get #maps() {
    return [this.#servers, this.#claims, this.#ended, this.#steps]
  }

  /** The job with the fewest running parts comes first, so that a large one does not hold up the others. */
  #round(): void {
    const { lease } = this.#deps.leaseKeeper
    const runningOf = ({ attempt }: Published) => [...this.#running.values()].filter(each => each === attempt).length
    while (lease && this.#running.size < PARTS_AT_ONCE) {
      const steps = [...this.#steps.values()].filter(step => this.#mayRun(step))
      const free = steps.flatMap(step => this.#firstFree(step, lease))
      const [next] = free.sort((a, b) => runningOf(a.step) - runningOf(b.step))
      if (!next) return
      const { step, name, number } = next
      this.#running.set(name, step.attempt)
      this.#supervisor.once(`${name} ${++this.#runs}`, async () => {
        const pauseMs = await this.#claimAndRun(step, number, lease).catch(error => this.#warn(error) ?? ROUND_MS)
        if (pauseMs > 0) await sleep(this.#deps.clock, pauseMs, this.#stopping.signal)
        this.#running.delete(name)
        void this.#supervisor.poll()
      })
    }
  }

  #mayRun({ name, isLocal }: Published): boolean {
    const { isController, workOf } = this.#deps
    return workOf(name) !== undefined && (isController() ? isLocal || this.#servers.size <= 1 : !isLocal)
  }

  /** A claim of this server without a run is left from a commit that had no answer. */
  #firstFree(step: Published, lease: Lease): { step: Published; name: string; number: number }[] {
    for (const number of step.weights.keys()) {
      const name = partName(step.attempt, step.name, number)
      const isTaken = this.#running.has(name) || (this.#claims.get(name) ?? lease.id) !== lease.id
      if (!isTaken && !this.#ended.has(name)) return [{ step, name, number }]
    }
    return []
  }

  /** Returns the pause before this server looks at the part again. Errors: those of the metadata. */
  async #claimAndRun(step: Published, number: number, lease: Lease): Promise<number> {
    const { metadata } = this.#deps
    const name = partName(step.attempt, step.name, number)
    const [key, value] = [claimKey(name), JSON.stringify(lease.id)]
    await metadata.commit({ guards: [{ key, version: 0 }, step.guard], puts: [{ key, value, lease }] })
    const claim = await metadata.get(key)
    if (claim?.value !== value) return LAG_MS
    const guard = { key, version: claim.version }
    try {
      const record: PartRecord = JSON.parse((await metadata.get(partKey(name)))?.value ?? '{"share":0}')
      if (hasEnded(record)) return LAG_MS
      await this.#run(step, number, record, guard, lease)
      return 0
    } finally {
      await metadata.commit({ guards: [guard], deletes: [key] })
    }
  }

  async #run(step: Published, number: number, found: PartRecord, claim: VersionGuard, lease: Lease): Promise<void> {
    const { metadata, clock, errorClasses, workOf, saveMs = SAVE_MS } = this.#deps
    const { attempt, plan, guard } = step
    const key = partKey(partName(attempt, step.name, number))
    const isOver = () => lease.validUntil() <= clock.monotonic() || this.#steps.get(attempt)?.name !== step.name
    const signal = abortedWhen(isOver, this.#stopping.signal)
    let saved = { record: found, at: clock.monotonic() }
    const write = async (record: PartRecord) => {
      if (!(await metadata.commit({ guards: [claim, guard], puts: [{ key, value: JSON.stringify(record) }] })))
        throw new Aborted('the part of a job is no longer claimed by this server')
      saved = { record, at: clock.monotonic() }
    }
    const isSaveDue = () => clock.monotonic() - saved.at >= saveMs
    const save = (state: unknown, share: number) => write({ state, share })
    try {
      const part = { attempt, number, plan: plan as never, state: found.state as never, signal, isSaveDue, save }
      await write({ state: await workOf(step.name)!(part), share: 1, isDone: true })
    } catch (error) {
      if (signal.aborted || error instanceof Aborted) return
      // A checkpoint without an answer may have been saved, so the record is read again.
      const record = JSON.parse((await metadata.get(key))?.value ?? JSON.stringify(saved.record)) as PartRecord
      if (!record.isDone) await write({ ...record, error: recordError(error, errorClasses) })
    }
  }

  readonly #warn = (err: Error): undefined => {
    if (!this.#stopping.signal.aborted && !(err instanceof Aborted))
      this.#deps.logger.warn({ err }, 'a part of a job was interrupted; it will be continued')
  }
}

function hasEnded({ isDone, error }: PartRecord): boolean {
  return isDone === true || error !== undefined
}
