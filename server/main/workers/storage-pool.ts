/** Starts, replaces and stops the additional processes of a storage node, and distributes the partitions among them. */

import { Periodic } from '../../base/async/periodic.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import { Connection } from '../../cluster/rpc/connection.ts'
import type { AnyMethod } from '../../cluster/rpc/methods.ts'
import type { Divert } from '../../cluster/rpc/process-preface.ts'
import type { PartitionHost } from '../../cluster/storage-node/host.ts'
import type { Common } from '../../gateway/service.ts'
import type { MergedMetrics } from '../../telemetry/merged-metrics.ts'
import { Child, PIPE_LIMITS } from './child.ts'
import { type CpuLoad, cpuMeter, idleCoresMeter, type ProcessCount, processLimit } from './load.ts'
import { type PartitionMove, PartitionRates, planMoves } from './partition-balance.ts'
import { type Owner, PartitionOwners } from './partition-owners.ts'
import { RESTART_MS, SAMPLE_MS, ScalingPolicy } from './scaling.ts'

/** After moves, the rates get this long to settle, unless the processes change. */
const BALANCE_MS = 10_000

/** `childOptions` are the options that the other processes start with. */
export type StoragePoolOptions = { processes?: ProcessCount; childOptions?: object; onCrash?(): void }

/** A draining process gives up its partitions and then stops. */
type Member = Owner & { child: Child; number: number; state: 'starting' | 'serving' | 'draining' | 'stopping' }

export class StoragePool {
  /** The calls that all processes have answered. */
  calls = 0
  /** Whether a child has ended during `stop` without confirming that its files have all applied entries. */
  hasUnsavedEntries = false
  readonly #base: Common
  readonly #host: PartitionHost
  readonly #childOptions: object
  readonly #onCrash: (() => void) | undefined
  readonly #limit: number
  readonly #policy: ScalingPolicy | undefined
  readonly #members = new Set<Member>()
  readonly #owners: PartitionOwners
  readonly #rates = new PartitionRates()
  readonly #cpu: () => CpuLoad
  readonly #idleCores = idleCoresMeter()
  readonly #sampling: Periodic
  #metrics: MergedMetrics | undefined
  #sampledAt = 0
  #nextBalance = 0
  #nextStart = 0

  constructor(base: Common, host: PartitionHost, { processes = 1, childOptions, onCrash }: StoragePoolOptions) {
    const { clock, logger } = base
    this.#base = base
    this.#host = host
    this.#cpu = cpuMeter(clock)
    this.#onCrash = onCrash
    this.#childOptions = childOptions ?? {}
    this.#limit = childOptions ? processLimit(processes) : 1
    this.#policy = processes === 'auto' ? new ScalingPolicy(this.#limit) : undefined
    this.#owners = new PartitionOwners(host, clock)
    this.#sampling = new Periodic(
      clock,
      SAMPLE_MS,
      () => this.#reconcile(),
      error => logger.warn({ err: error }, 'cannot adjust the storage processes; trying again'),
    )
  }

  /** Counts a call and returns the method that answers it. */
  methodFor(name: string, partition: string): AnyMethod | undefined {
    if (this.#owners.ownerOf(partition) === this.#host) this.#count(partition, 1)
    return this.#owners.methodFor(name, partition)
  }

  /** Passes a connection to the process that it asks for. It is undefined if there will be no other processes. */
  get divert(): Divert | undefined {
    if (this.#limit === 1) return undefined
    return (process, socket) => {
      const channel = this.#in('serving', 'draining').find(({ number }) => number === process)?.child.channel
      if (!channel) return socket.destroy()
      channel
        // If the child has ended, the connection closes, and its client connects again.
        .callWithSocket('accept', socket)
        .finally(() => socket.destroy())
        .then(
          () => channel.notify('serveAccepted'),
          () => {},
        )
    }
  }

  /** Resolves when the initial processes run. Errors: FatalError. */
  async start(metrics: MergedMetrics): Promise<void> {
    this.#metrics = metrics
    await Promise.all(Array.from({ length: this.#wanted }, () => this.#add()))
    this.#sampledAt = this.#base.clock.monotonic()
    if (this.#limit > 1) this.#sampling.start()
  }

  /** Resolves when the children have transferred their leaderships and ended. */
  async stop(): Promise<void> {
    this.#sampling.stop()
    this.#owners.stop()
    await Promise.all([...this.#members].map(member => this.#remove(member)))
  }

  #count(partition: string, calls: number): void {
    this.calls += calls
    if (this.#sampling.isStarted) this.#rates.calls.add(partition, calls)
  }

  get #wanted(): number {
    return (this.#policy?.target ?? this.#limit) - 1
  }

  #in(...states: Member['state'][]): Member[] {
    return [...this.#members].filter(({ state }) => states.includes(state))
  }

  async #reconcile(): Promise<void> {
    const { clock } = this.#base
    const partitions = await this.#sample()
    if (!this.#sampling.isStarted) return
    this.#resize()
    const isSteady = this.#host.isReady && this.#members.size > 0 && this.#in('starting').length === 0
    if (partitions && isSteady && clock.monotonic() >= this.#nextBalance) {
      const moves = this.#plan(partitions)
      if (moves.length > 0) this.#nextBalance = clock.monotonic() + BALANCE_MS
      for (const { partition, to } of moves) await this.#owners.move(partition, to)
    }
    for (const member of this.#in('draining'))
      if (this.#owners.partitionsOf(member).length === 0) void this.#remove(member)
  }

  /** Measures all processes and returns their partitions, or undefined if one does not answer in time. */
  async #sample(): Promise<Set<string> | undefined> {
    const { clock } = this.#base
    const asked = this.#in('serving', 'draining').map(({ child }) => child.channel.call('storageLoad'))
    const others = await withTimeout(clock, SAMPLE_MS, Promise.all(asked)).catch(() => undefined)
    if (!others) return undefined
    for (const { calls } of others) for (const [partition, count] of calls) this.#count(partition, count)
    const loads = [{ ...this.#cpu(), positions: this.#host.positions() }, ...others]
    const positions = loads.flatMap(load => load.positions)
    const now = clock.monotonic()
    this.#rates.sample(positions, (now - this.#sampledAt) / 1000)
    this.#sampledAt = now
    const demand = { rate: this.#rates.total, usefulProcesses: this.#rates.usefulProcesses }
    const idleCores = this.#idleCores()
    if (this.#host.isReady && this.#in('starting').length === 0) this.#policy?.observe(loads, idleCores, demand)
    return new Set(positions.map(([partition]) => partition))
  }

  /** Partitions that have left the node return to the main process, so that their owner is forgotten. */
  #plan(partitions: Set<string>): PartitionMove<Owner>[] {
    const owned = [...this.#members].flatMap(member => this.#owners.partitionsOf(member))
    const gone = owned.filter(partition => !partitions.has(partition)).map(partition => ({ partition, to: this.#host }))
    const loads = [...partitions].map(partition => ({
      partition,
      owner: this.#owners.ownerOf(partition),
      rate: this.#rates.of(partition),
    }))
    return [...planMoves<Owner>(loads, [this.#host, ...this.#in('serving')]), ...gone]
  }

  #resize(): void {
    for (const member of this.#in('serving').slice(this.#wanted)) this.#setState(member, 'draining')
    for (let count = this.#in('starting', 'serving').length; count < this.#wanted; count++) {
      const [draining] = this.#in('draining')
      if (draining) this.#setState(draining, 'serving')
      else if (this.#base.clock.monotonic() >= this.#nextStart) this.#add().catch(error => this.#startFailed(error))
    }
  }

  #setState(member: Member, state: Member['state']): void {
    member.state = state
    this.#nextBalance = 0
  }

  #startFailed(error: Error): void {
    const { clock, logger } = this.#base
    this.#nextStart = clock.monotonic() + RESTART_MS
    if (this.#sampling.isStarted) logger.error({ err: error }, 'cannot start a storage process; trying again')
  }

  async #add(): Promise<void> {
    const { logger } = this.#base
    const taken = new Set([...this.#members].map(({ number }) => number))
    let number = 1
    while (taken.has(number)) number += 1
    const options = { ...this.#childOptions, logger, childNumber: number }
    const child = new Child('storage', options)
    const member: Member = {
      child,
      number,
      state: 'starting',
      release: partition => child.channel.call('release', partition),
      adopt: partitions => child.channel.call('adopt', partitions),
    }
    this.#members.add(member)
    void child.ended.then(how => this.#ended(member, how))
    await child.ready
    if (member.state !== 'starting') return
    const connection = new Connection({ ...this.#base, limits: PIPE_LIMITS }, `storage process ${child.pid}`)
    connection.open(child.pipe, Buffer.alloc(0))
    this.#owners.add(member, connection)
    this.#metrics!.add(child, () => child.channel.call('metrics'))
    this.#setState(member, 'serving')
    logger.info({ child: child.pid }, 'a storage process has started')
  }

  async #ended(member: Member, how: string): Promise<void> {
    const { logger } = this.#base
    const { child, state } = member
    this.#members.delete(member)
    this.#metrics!.remove(child)
    const hasCrashed = state === 'serving' || state === 'draining'
    if (hasCrashed) this.#onCrash?.()
    if (hasCrashed)
      logger.error({ child: child.pid, how }, 'a storage process has crashed; the main process takes its partitions')
    else logger.info({ child: child.pid }, 'a storage process has stopped')
    await this.#owners.remove(member)
  }

  async #remove(member: Member): Promise<void> {
    const { child, state } = member
    member.state = 'stopping'
    if (state !== 'starting') {
      await this.#metrics!.collect(child)
      // The process is killed in any case. The logs have whatever its files lack.
      await child.channel.call('stop').catch(err => {
        this.hasUnsavedEntries ||= !this.#sampling.isStarted
        this.#base.logger.warn({ err, child: child.pid }, 'a storage process has not stopped cleanly')
      })
    }
    await child.kill()
  }
}
