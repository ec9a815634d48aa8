/** Runs the lanes of one shard and saves their checkpoint, while this process holds the shard's owner key. */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { abortable, abortedWhen, pause } from '../../../base/async/signal.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Checkpoints } from '../../../cluster/consumers/checkpoints.ts'
import { isRetired } from '../../../cluster/consumers/lineage.ts'
import type { PartitionEnds } from '../../../cluster/consumers/partition-ends.ts'
import type { Streams } from '../../../cluster/router/streams.ts'
import type { StreamRecord } from '../../../cluster/state/tables/table-streams.ts'
import type { ChangeRow, ChangesPage } from '../../../engine/partition/command.ts'
import { LeaderError } from '../../../engine/replica/errors.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { Lease, Metadata } from '../../../ports/metadata/metadata.ts'
import { eventRecordText, type RecordContext, recordContext } from '../../streams/record.ts'
import type { Shard } from '../../streams/shards.ts'
import type { TargetClient } from '../call/caller.ts'
import type { TriggerCounters } from '../counters.ts'
import type { Delivered } from '../event.ts'
import { verdictOf } from '../filter/match.ts'
import { type Pattern, parsePattern } from '../filter/pattern.ts'
import { reportedResult } from '../progress.ts'
import { type Checkpoint, checkpointKey, type LaneCheckpoint, runningKey, type TriggerRecord } from '../records.ts'
import { parseTarget } from '../targets.ts'
import { Invoker } from './invoker.ts'
import { ShardLane } from './lane.ts'
import { lanesFor } from './lanes.ts'
import type { Limiter } from './limiter.ts'

export type ShardDeps = {
  metadata: Metadata
  checkpoints: Checkpoints
  ends: Pick<PartitionEnds, 'changed'>
  streams: Streams
  caller: TargetClient
  limiter: Limiter
  counters: TriggerCounters
  region: string
  clock: Clock
  logger: Logger
  uuid(): string
}

export type ShardTask = {
  trigger: TriggerRecord
  stream: StreamRecord
  shard: Shard
  streamArn: string
  functionArn: string
  /** The version of the shard's owner key, which is bound to `lease`. */
  held: number
  lease: Pick<Lease, 'validUntil'>
}

const PAGE = { limit: 1000, maxBytes: 1024 * 1024 }
const RETRY_MS = 500

export class ShardRun {
  readonly task: ShardTask
  /** True once another process may own the shard. */
  isLost = false
  readonly #deps: ShardDeps
  /** A stop ends waits at once, and pending calls after a grace period. */
  readonly #waits = new AbortController()
  readonly #calls = new AbortController()
  readonly #stopping = abortedWhen(() => this.#checkLease(), this.#waits.signal)
  readonly #context: RecordContext
  readonly #running: Promise<void>
  #lanes: ShardLane[] = []
  /** The last result of each lane. */
  readonly #results: Checkpoint['result'][] = []
  #isChanged = false
  #hasWarnedOfFilters = false
  #saving: Promise<void> | undefined

  constructor(task: ShardTask, deps: ShardDeps) {
    const { stream, shard } = task
    this.task = task
    this.#deps = deps
    this.#context = recordContext(stream, shard.partition, deps.region)
    this.#running = this.#run()
  }

  /** Stops the lanes and saves the checkpoint. Pending calls are aborted after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#waits.abort()
    if (graceMs === 0) this.#calls.abort()
    else this.#deps.clock.after(graceMs, () => this.#calls.abort())
    await this.#running
    await this.#saving
    // Delivery is at least once: the next owner continues from the previous checkpoint.
    if (graceMs > 0) await this.#save().catch(() => {})
  }

  /** This runs before every action, and so detects a lease that expired while the process was suspended. */
  #checkLease(): boolean {
    if (this.#deps.clock.monotonic() >= this.task.lease.validUntil()) this.#lose()
    return this.isLost
  }

  #lose(): void {
    this.isLost = true
    this.#waits.abort()
    this.#calls.abort()
  }

  async #run(): Promise<void> {
    const checkpoint = await this.#retry(() => this.#load())
    if (!checkpoint) return
    this.#lanes = this.#lanesFrom(checkpoint)
    await Promise.all(this.#lanes.map(lane => this.#retry(() => lane.run())))
  }

  /** Retries `work` until it succeeds. Returns undefined if the run is stopped first. */
  #retry<T>(work: () => Promise<T>): Promise<T | undefined> {
    const { clock, logger } = this.#deps
    const onError = (err: Error) => {
      const level = err instanceof LeaderError ? 'debug' : 'warn'
      logger[level]({ err, shard: this.task.shard.id }, 'a trigger cannot read its shard; retrying')
    }
    return retryUntilAborted(clock, { pauseMs: RETRY_MS, signal: this.#stopping, onError }, work)
  }

  /** A shard without a checkpoint is newer than the trigger and is delivered from its start. */
  async #load(): Promise<Checkpoint> {
    const { trigger, shard } = this.task
    const entry = await this.#deps.metadata.get(checkpointKey(trigger.id, shard.id))
    return entry ? (JSON.parse(entry.value) as Checkpoint) : { lanes: [{ from: '0' }] }
  }

  #lanesFrom({ lanes, result }: Checkpoint): ShardLane[] {
    this.#results[0] = result
    const { settings } = this.task.trigger
    const { parallelization } = settings
    return lanesFor(lanes, settings).map((checkpoint, number) => this.#lane(number, parallelization, checkpoint))
  }

  #lane(number: number, of: number, checkpoint: LaneCheckpoint): ShardLane {
    const { trigger, stream, shard, streamArn, functionArn } = this.task
    const { settings, functionName } = trigger
    const { clock, logger, counters } = this.#deps
    const stopping = this.#stopping
    const onFailure = settings.onFailure === undefined ? undefined : parseTarget(settings.onFailure)
    const called = { target: parseTarget(functionName)!, onFailure, functionArn, streamArn, shard: shard.id, settings }
    const result = (text: string) => {
      this.#results[number] = { text, time: clock.now() }
      this.#changed()
    }
    const filters = settings.filters.map(parsePattern)
    const recordOf = (row: ChangeRow): Delivered | undefined => {
      const record = this.#recordOf(row)
      return filters.length === 0 || this.#isWanted(record, filters) ? record : undefined
    }
    const deps = {
      number,
      of,
      settings,
      stopping,
      counters,
      clock,
      recordOf,
      source: { shard: shard.id, streamArn },
      isRetired: isRetired(stream.table, shard.partition),
      read: (from: bigint) => this.#read(from),
      changed: this.#waitForChanges(),
      invoker: new Invoker(called, { ...this.#deps, stopping, calls: this.#calls.signal, logger, result }),
      moved: () => this.#changed(),
    }
    return new ShardLane(deps, checkpoint)
  }

  /** A record that is too costly to match is delivered, because a function can ignore it but cannot get it back. */
  #isWanted({ text, number }: Delivered, filters: Pattern[]): boolean {
    const verdict = verdictOf(filters, text)
    if (verdict === 'too costly' && !this.#hasWarnedOfFilters) {
      this.#hasWarnedOfFilters = true
      const place = { trigger: this.task.trigger.id, shard: this.task.shard.id, sequence: number }
      this.#deps.logger.warn(place, 'the filters of a trigger are too costly for some records, which are delivered')
    }
    return verdict !== 'no match'
  }

  /** Returns a function for one lane, which must read the shard between two calls. */
  #waitForChanges(): () => Promise<void> {
    let seen: Position | undefined
    return async () => {
      const changed = this.#deps.ends.changed(this.task.shard.partition, seen, this.#stopping)
      // After a failed wait, the lane reads the shard, which reports any lasting error.
      seen = await abortable(this.#waits.signal, changed).catch(() => undefined)
      this.#stopping.throwIfAborted()
    }
  }

  /** Reads a page, and reports changes that expired before the trigger reached them. */
  async #read(from: bigint): Promise<ChangesPage | undefined> {
    const { trigger, stream, shard } = this.task
    const { streams, counters, logger } = this.#deps
    const page = await streams.read(shard.partition, { label: stream.label, from, ...PAGE })
    // Position 0 means the oldest available change, so it cannot have a gap.
    if (page && from > 0n && from <= page.trimmed) {
      counters.gaps += 1
      logger.warn({ trigger: trigger.id, shard: shard.id }, 'changes were dropped before a trigger read them')
    }
    return page
  }

  #recordOf(row: ChangeRow): Delivered {
    const { sequence, time, trace } = row
    const text = eventRecordText(row, this.#context, this.task.streamArn)
    return { sequence, number: this.#context.names.sequence(sequence), time, text, trace }
  }

  #changed(): void {
    this.#isChanged = true
    if (this.#saving || this.#waits.signal.aborted) return
    const { checkpoints, clock, logger } = this.#deps
    this.#saving = checkpoints
      .beat(ms => pause(clock, ms, this.#stopping))
      // A stop ends the pause early.
      .catch(() => {})
      .then(() => this.#save())
      .catch(error => logger.debug({ err: error }, 'a checkpoint of a trigger could not be saved yet'))
      .finally(() => {
        this.#saving = undefined
        if (this.#isChanged && !this.isLost) clock.soon(() => this.#changed())
      })
  }

  /** The commit is guarded by the owner key, so a former owner cannot move the checkpoint. */
  async #save(): Promise<void> {
    if (!this.#isChanged || this.isLost) return
    this.#isChanged = false
    const { trigger, shard, held } = this.task
    const lanes = this.#lanes.map(lane => lane.checkpoint)
    const result = reportedResult(lanes.map((lane, number) => ({ lanes: [lane], result: this.#results[number] })))
    const checkpoint: Checkpoint = { lanes, result }
    const guard = { key: runningKey(trigger.id, shard.id), version: held }
    const put = { key: checkpointKey(trigger.id, shard.id), value: JSON.stringify(checkpoint) }
    try {
      if (!(await this.#deps.checkpoints.save(guard, put))) this.#lose()
    } catch (error) {
      this.#isChanged = true
      throw error
    }
  }
}
