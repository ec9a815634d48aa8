/**
 * Runs the trigger shards that are assigned to this process by rendezvous hashing. The owner of a shard holds a leased
 * key. If the lease ends, another process continues from the checkpoint, so delivery is at least once.
 */

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import { Checkpoints } from '../../cluster/consumers/checkpoints.ts'
import { PartitionEnds } from '../../cluster/consumers/partition-ends.ts'
import { Supervisor } from '../../cluster/jobs/supervisor.ts'
import type { Streams } from '../../cluster/router/streams.ts'
import type { Leaders } from '../../cluster/state/leaders.ts'
import type { LeaseKeeper } from '../../cluster/state/lease-keeper.ts'
import { type OwnRevision, PROTOCOL } from '../../cluster/state/protocol.ts'
import { hashKey } from '../../data/codec/hash.ts'
import { accountOf, qualifiedName } from '../../data/model/account.ts'
import { RUNNERS, RUNNING_SHARDS } from '../../ports/metadata/keys.ts'
import type { Lease, Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import { parentShards, shardsOf } from '../streams/shards.ts'
import type { TargetClient } from './call/caller.ts'
import { TriggerCounters } from './counters.ts'
import { functionArnOf, streamArnOf } from './names.ts'
import { type Checkpoint, checkpointKey, runnerKey, runningKey, type TriggerRecord } from './records.ts'
import { Limiter } from './run/limiter.ts'
import { ShardRun, type ShardTask } from './run/shard.ts'
import { advanceTriggerState } from './state-transitions.ts'
import type { CachedTrigger, TriggerCache } from './trigger-cache.ts'

export type RunnerDeps = OwnRevision & {
  metadata: Metadata
  leaseKeeper: LeaseKeeper
  leaders: Pick<Leaders, 'hostOf'>
  triggers: TriggerCache
  streamsOf(account: string): Streams
  callerOf(account: string): TargetClient
  region: string
  clock: Clock
  random: Random
  logger: Logger
}

const INTERVAL_MS = 500
/** Pending calls get this long when a trigger is changed or disabled, or the process stops. */
const GRACE_MS = 3000

/** The state that the local shards of one trigger share. */
type Shared = { limiter: Limiter; counters: TriggerCounters; trigger: TriggerRecord }

/** A shard that is assigned to this process. */
type Assignment = Omit<ShardTask, 'held' | 'lease'>

export class Runner {
  readonly #deps: RunnerDeps
  readonly #checkpoints: Checkpoints
  readonly #ends: PartitionEnds
  /** Runs are known by their owner key, and state transitions by the trigger's id. */
  readonly #supervisor: Supervisor<ShardRun>
  readonly #shared = new Map<string, Shared>()
  /** The owner keys of all processes. */
  readonly #keys = new WatchedMap(RUNNING_SHARDS, entry => entry)
  #lease: Lease | undefined
  #runners: string[] = []
  #unwatchLease = () => {}

  constructor(deps: RunnerDeps) {
    this.#deps = deps
    this.#checkpoints = new Checkpoints(deps.metadata, deps.clock)
    this.#ends = new PartitionEnds(deps)
    this.#supervisor = new Supervisor(deps, {
      intervalMs: INTERVAL_MS,
      round: () => this.#reconcile(),
      onError: err => deps.logger.debug({ err }, 'cannot assign trigger shards; retrying'),
      end: (run, key) => this.#end(run, key),
    })
  }

  async start(): Promise<void> {
    const { metadata, leaseKeeper, triggers } = this.#deps
    triggers.listen(this.#supervisor.poll)
    this.#unwatchLease = leaseKeeper.watch(() => this.#leaseChanged())
    await this.#supervisor.start([RUNNERS])
    await this.#keys.start(metadata, this.#supervisor.poll)
  }

  /** Resolves when other processes can take over the shards. */
  async stop(): Promise<void> {
    this.#keys.stop()
    this.#unwatchLease()
    await this.#supervisor.stop()
    this.#ends.stop()
    // If this fails, the key ends with the lease.
    if (this.#lease)
      await this.#deps.metadata.commit({ guards: [], deletes: [runnerKey(this.#lease.id)] }).catch(() => {})
  }

  /** Returns the counters of the triggers that have run in this process. */
  counters(): TriggerCounters[] {
    return [...this.#shared.values()].map(({ counters }) => counters)
  }

  #leaseChanged(): void {
    if (this.#deps.leaseKeeper.lease === this.#lease) return
    this.#lease = undefined
    this.#supervisor.endAll()
    void this.#supervisor.poll()
  }

  async #reconcile(): Promise<void> {
    const { metadata, triggers, leaseKeeper } = this.#deps
    if (!this.#lease) await this.#join(leaseKeeper.lease)
    if (!this.#lease) return
    const all = triggers.list()
    if (all.length > 0 || this.#supervisor.runs.size > 0)
      this.#runners = (await metadata.list(RUNNERS)).map(({ key }) => key.slice(RUNNERS.length))
    const tasks = all.flatMap(trigger => this.#tasksOf(trigger))
    const wanted = new Map(tasks.map(task => [runningKey(task.trigger.id, task.shard.id), task]))
    const due = this.#supervisor.assign(wanted, (run, { trigger }) => !run.isLost && isSame(trigger, run.task.trigger))
    // Transitions run independently, so that a table without leaders does not block other triggers.
    for (const trigger of all)
      if (this.#isOwn(trigger.record.id)) this.#supervisor.once(trigger.record.id, () => this.#advanceState(trigger))
    await this.#releaseUnused(wanted)
    for (const [key, task] of due) await this.#begin(key, task)
    this.#forget(all)
  }

  #advanceState(trigger: CachedTrigger): Promise<void> {
    const { metadata, streamsOf, clock, logger } = this.#deps
    const deps = { metadata, streams: streamsOf(trigger.account), now: () => clock.now() }
    return advanceTriggerState(trigger, deps).catch(err =>
      logger.debug({ err, trigger: trigger.record.id }, 'cannot change the state of a trigger; retrying'),
    )
  }

  async #join(lease: Lease | undefined): Promise<void> {
    if (!lease) return
    const value = JSON.stringify({ protocol: this.#deps.revision ?? PROTOCOL })
    await this.#deps.metadata.commit({ guards: [], puts: [{ key: runnerKey(lease.id), value, lease }] })
    if (this.#deps.leaseKeeper.lease === lease) this.#lease = lease
  }

  /** Returns this process's shards of a trigger. A trigger with rate limits runs entirely in one process. */
  #tasksOf({ record: trigger, account }: CachedTrigger): Assignment[] {
    const isRunnable = trigger.enabled && (trigger.state === 'Enabled' || trigger.state === 'Updating')
    const stream = isRunnable ? this.#deps.streamsOf(account).find(trigger.table, trigger.label) : undefined
    if (!stream) return []
    const place = { account, region: this.#deps.region }
    const names = { streamArn: streamArnOf(place, trigger), functionArn: functionArnOf(place, trigger.functionName) }
    return shardsOf(stream)
      .filter(({ id }) => this.#isOwn(isLimited(trigger) ? trigger.id : `${trigger.id}/${id}`))
      .map(shard => ({ trigger, stream, shard, ...names }))
  }

  /** A name belongs to the runner with the highest hash of runner and name. */
  #isOwn(name: string): boolean {
    const weight = (runner: string) => hashKey(Buffer.from(`${runner}/${name}`))
    const own = weight(this.#lease!.id)
    return this.#runners.every(runner => runner === this.#lease!.id || weight(runner) < own)
  }

  async #begin(key: string, task: Assignment): Promise<void> {
    if (!this.#supervisor.isStarted || !(await this.#areParentsDone(task))) return
    const { metadata, streamsOf, callerOf, random } = this.#deps
    const lease = this.#lease
    if (!lease) return
    const put = { key, value: JSON.stringify(lease.id), lease }
    // This process may already own the key, after a lost response or a failed release.
    if (!(await metadata.get(key))) await metadata.commit({ guards: [{ key, version: 0 }], puts: [put] })
    const entry = await metadata.get(key)
    if (entry?.value !== put.value || this.#lease !== lease || !this.#supervisor.isStarted) return
    const account = accountOf(task.stream.table)
    const ofAccount = { streams: streamsOf(account), caller: callerOf(account) }
    const ofProcess = { checkpoints: this.#checkpoints, ends: this.#ends }
    const deps = { ...this.#deps, ...ofProcess, ...ofAccount, ...this.#sharedFor(task) }
    const run = new ShardRun({ ...task, held: entry.version, lease }, { ...deps, uuid: () => random.uuid() })
    this.#supervisor.runs.set(key, run)
  }

  /** INV-S5: a shard starts only after its parents are fully processed. */
  async #areParentsDone({ trigger, stream, shard }: Assignment): Promise<boolean> {
    for (const { id } of parentShards(stream, shard, shardsOf(stream))) {
      const entry = await this.#deps.metadata.get(checkpointKey(trigger.id, id))
      const lanes = entry ? (JSON.parse(entry.value) as Checkpoint).lanes : [{ ended: false }]
      if (!lanes.every(({ ended }) => ended)) return false
    }
    return true
  }

  async #end(run: ShardRun, key: string): Promise<void> {
    await run.stop(run.isLost || run.task.lease !== this.#lease ? 0 : GRACE_MS)
    // A later round retries a failed release.
    if (!run.isLost) await this.#release(key, run.task.held).catch(() => {})
  }

  async #release(key: string, version: number): Promise<void> {
    await this.#deps.metadata.commit({ guards: [{ key, version }], deletes: [key] })
  }

  /** Retries failed releases, which would otherwise block their shards for the life of the lease. */
  async #releaseUnused(wanted: ReadonlyMap<string, Assignment>): Promise<void> {
    const own = JSON.stringify(this.#lease?.id)
    for (const { key, value, version } of [...this.#keys.values()])
      if (value === own && !this.#supervisor.runs.has(key) && !wanted.has(key)) await this.#release(key, version)
  }

  #sharedFor({ trigger, stream }: Assignment): Shared {
    const known = this.#shared.get(trigger.id)
    if (known) {
      known.trigger = trigger
      return known
    }
    const shared: Shared = {
      trigger,
      counters: new TriggerCounters(qualifiedName(stream.table), trigger, () => this.#deps.clock.now()),
      limiter: new Limiter(() => shared.trigger.settings.limits, this.#deps.clock),
    }
    this.#shared.set(trigger.id, shared)
    return shared
  }

  #forget(triggers: CachedTrigger[]): void {
    const ids = new Set(triggers.map(({ record }) => record.id))
    for (const id of this.#shared.keys()) if (!ids.has(id)) this.#shared.delete(id)
  }
}

function isLimited({ settings }: TriggerRecord): boolean {
  const { concurrency, perSecond } = settings.limits
  return concurrency !== undefined || perSecond !== undefined
}

/** Compares the fields whose change requires a restart of the shards. */
function isSame(a: TriggerRecord, b: TriggerRecord): boolean {
  const facts = ({ functionName, settings }: TriggerRecord) => JSON.stringify([functionName, settings])
  return facts(a) === facts(b)
}
