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

/** A part of the `published` step, or of the one `ahead` of it. `name` is that of `partName`. */
type FreePart = { published: Published; step: string; number: number; name: string }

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
  readonly #ended = new WatchedMap(JOB_PARTS, ({ value }) => endOf(JSON.parse(value)))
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
      const free = steps.flatMap(step => this.#firstFree(step, lease) ?? [])
      const [next] = free.sort((a, b) => runningOf(a.published) - runningOf(b.published))
      if (!next) return
      const { published, name } = next
      this.#running.set(name, published.attempt)
      this.#supervisor.once(`${name} ${++this.#runs}`, async () => {
        const pauseMs = await this.#claimAndRun(next, lease).catch(error => this.#warn(error) ?? ROUND_MS)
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

  /** A part of the next step comes first, so that the work which follows it can begin too. */
  #firstFree(published: Published, lease: Lease): FreePart | undefined {
    const { attempt, name: current, weights, ahead } = published
    const isDone = (number: number) => this.#ended.get(partName(attempt, current, number)) === 'done'
    const firstOf = (step: string, numbers: Iterable<number>, isReady: (number: number) => boolean) => {
      for (const number of numbers) {
        const name = partName(attempt, step, number)
        if (isReady(number) && this.#isFree(name, lease)) return { published, step, number, name }
      }
      return undefined
    }
    const unfinished = new Set(ahead?.groups.filter((_, number) => !isDone(number)))
    const mayBegin = (number: number) => !ahead!.after[number]!.some(group => unfinished.has(group))
    const early = ahead && firstOf(ahead.name, ahead.after.keys(), mayBegin)
    return early ?? firstOf(current, weights.keys(), () => true)
  }

  /** A claim of this server without a run is left from a commit that had no answer. */
  #isFree(name: string, lease: Lease): boolean {
    return !this.#running.has(name) && !this.#ended.has(name) && (this.#claims.get(name) ?? lease.id) === lease.id
  }

  /** Returns the pause before this server looks at the part again. Errors: those of the metadata. */
  async #claimAndRun(part: FreePart, lease: Lease): Promise<number> {
    const { metadata } = this.#deps
    const { published, name } = part
    const [key, value] = [claimKey(name), JSON.stringify(lease.id)]
    await metadata.commit({ guards: [{ key, version: 0 }, published.guard], puts: [{ key, value, lease }] })
    const claim = await metadata.get(key)
    if (claim?.value !== value) return LAG_MS
    const guard = { key, version: claim.version }
    try {
      const record: PartRecord = JSON.parse((await metadata.get(partKey(name)))?.value ?? '{"share":0}')
      if (endOf(record)) return LAG_MS
      await this.#run(part, record, guard, lease)
      return 0
    } finally {
      await metadata.commit({ guards: [guard], deletes: [key] })
    }
  }

  async #run(free: FreePart, found: PartRecord, claim: VersionGuard, lease: Lease): Promise<void> {
    const { metadata, clock, errorClasses, workOf, saveMs = SAVE_MS } = this.#deps
    const { published, step, number, name } = free
    const { attempt, plan } = published
    const key = partKey(name)
    const isOver = () => lease.validUntil() <= clock.monotonic() || !runs(this.#steps.get(attempt), step)
    const signal = abortedWhen(isOver, this.#stopping.signal)
    let saved = { record: found, at: clock.monotonic() }
    let { guard } = published
    const write = async (record: PartRecord) => {
      while (!(await metadata.commit({ guards: [claim, guard], puts: [{ key, value: JSON.stringify(record) }] })))
        guard = await this.#laterGuard(guard, step)
      saved = { record, at: clock.monotonic() }
    }
    const isSaveDue = () => clock.monotonic() - saved.at >= saveMs
    const save = (state: unknown, share: number) => write({ state, share })
    try {
      const part = { attempt, number, plan: plan as never, state: found.state as never, signal, isSaveDue, save }
      await write({ state: await workOf(step)!(part), share: 1, isDone: true })
    } catch (error) {
      if (signal.aborted || error instanceof Aborted) return
      // A checkpoint without an answer may have been saved, so the record is read again.
      const record = JSON.parse((await metadata.get(key))?.value ?? JSON.stringify(saved.record)) as PartRecord
      if (!record.isDone) await write({ ...record, error: recordError(error, errorClasses) })
    }
  }

  /** A part that began early continues when its own step begins. Errors: Aborted if a guard failed for another reason. */
  async #laterGuard({ key, version }: VersionGuard, step: string): Promise<VersionGuard> {
    const entry = await this.#deps.metadata.get(key)
    if (entry && entry.version !== version && runs(JSON.parse(entry.value), step))
      return { key, version: entry.version }
    throw new Aborted('the part of a job is no longer claimed by this server')
  }

  readonly #warn = (err: Error): undefined => {
    if (!this.#stopping.signal.aborted && !(err instanceof Aborted))
      this.#deps.logger.warn({ err }, 'a part of a job was interrupted; it will be continued')
  }
}

/** Whether the parts of `step` may run during the `current` one. */
function runs(current: StepRecord | undefined, step: string): boolean {
  return current?.name === step || current?.ahead?.name === step
}

function endOf({ isDone, error }: PartRecord): 'done' | 'failed' | undefined {
  return isDone ? 'done' : error && 'failed'
}
