/**
 * Keeps a reserve on the disks and in the service of the logs. It measures both, and tells the leaders of this process
 * when to refuse growth. Deletes, elections, checkpoints and trimming live on the reserve.
 *
 * Measuring, publishing and deciding are separate loops, so that a service that does not answer delays no refusal.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import { reserveOf } from '../../../base/files/filesystem.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import type { Shortage } from '../../../engine/replica/writes/batches.ts'
import { LOG_OVERHEAD, type LogSpace, type LogSpaceReader } from '../../../ports/log/log-space.ts'
import { SHARES, type ShortageRecord } from '../../state/health/shortages.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { type LedLog, LogHolds } from './log-holds.ts'
import { ShortageExchange } from './shortage-exchange.ts'
import type { DiskLevel } from './shrinker.ts'

const MIB = 1024 * 1024
const INTERVAL_MS = 1000
const TIGHT_INTERVAL_MS = 100
/** A disk is tight below twice its reserve, and at least below this size. */
const TIGHT_BYTES = 256 * MIB
/** A full disk takes growth again at this many reserves, so that it does not change its state with every checkpoint. */
const RESUME_RESERVES = 1.1
/** A compaction writes new files before it deletes the old ones: those of one partition, and at most about this much. */
const COMPACTION_BYTES = 2048 * MIB
/** The limit of a table's logs if the size of their service is unknown. */
const DEFAULT_LOG_LIMIT = 4096 * MIB
/** A table may always keep this share of the logs' space, so that it does not pay for what others have filled. */
const LEAST_LOG_SHARE = 1 / 64
const WARNING_MS = 60_000

export type SpaceGuardDeps = HostedDeps & { hosted(): Iterable<HostedPartition>; logSpace: LogSpaceReader | undefined }

export class SpaceGuard {
  readonly holds: LogHolds
  /** The last measurements. `reserve` includes the room for a compaction. */
  disk: { size: number; free: number; reserve: number } | undefined
  log: LogSpace | undefined
  readonly #deps: SpaceGuardDeps
  readonly #exchange: ShortageExchange
  readonly #loops: Periodic[]
  readonly #warnedAt = new Map<string, number>()
  #own: ShortageRecord
  #isTight = false

  constructor(deps: SpaceGuardDeps) {
    this.#deps = deps
    this.#own = { node: deps.node }
    this.holds = new LogHolds(deps)
    this.#exchange = new ShortageExchange(deps)
    // Deciding visits every partition, so a process with many does it less often.
    const intervalMs = () => Math.max(this.#isTight ? TIGHT_INTERVAL_MS : INTERVAL_MS, deps.partitionCount() / 2)
    const loop = (work: () => unknown, onError: (err: Error) => void) =>
      new Periodic(deps.clock, intervalMs, work, onError)
    const warn = (err: Error) => this.#warn('free space cannot be measured', { err })
    // Outages of NATS and etcd have their own reports. The last measurement stays in force meanwhile.
    const note = (err: Error) => deps.logger.debug({ err }, 'a service did not answer a call about space')
    this.#loops = [
      loop(() => this.#measureDisk(), warn),
      loop(() => this.#decide(), warn),
      loop(() => this.#exchange.publish(this.#own), note),
      loop(() => this.#measureLog(), note),
    ]
  }

  start(): void {
    for (const loop of this.#loops) {
      loop.start()
      loop.runAfter(0)
    }
  }

  stop(): void {
    for (const loop of this.#loops) loop.stop()
    this.#exchange.stop()
  }

  /** Whether checkpoints should be made early, to free the logs. */
  isTight(): boolean {
    return this.#isTight
  }

  get diskLevel(): DiskLevel {
    if (this.#own.disk) return 'full'
    const { disk } = this
    return disk && disk.free < Math.max(TIGHT_BYTES, disk.reserve + reserveOf(disk.size)) ? 'tight' : 'roomy'
  }

  /** The space that compacting the stores of this process would free. */
  get reusableBytes(): number {
    return this.#replicas().reduce((sum, { space }) => sum + space.reusableBytes, 0)
  }

  /**
   * The bytes that one table may keep in the logs that this process leads: half of the room that is left.
   * The limit falls as the logs grow, so several tables and processes leave room for others without any coordination.
   */
  get logLimit(): number {
    const { log, disk } = this
    if (log?.limitBytes) {
      const room = log.limitBytes * SHARES.low - log.usedBytes
      return Math.floor(Math.max(log.limitBytes * LEAST_LOG_SHARE, room / 2) / LOG_OVERHEAD)
    }
    if (!disk?.size || this.#deps.logs.isRemote) return DEFAULT_LOG_LIMIT
    return Math.floor(Math.max(reserveOf(disk.size), disk.free - disk.reserve) / 2)
  }

  #replicas(): Replica[] {
    return [...this.#deps.hosted()].flatMap(({ replica }) =>
      replica?.closed === false && !replica.damage ? replica : [],
    )
  }

  async #measureDisk(): Promise<void> {
    const space = await this.#deps.stores.space()
    if (!space?.size) return
    const largest = this.#replicas().reduce((most, { space }) => Math.max(most, space.bytes), 0)
    this.disk = { ...space, reserve: reserveOf(space.size) + Math.min(largest, COMPACTION_BYTES) }
  }

  async #measureLog(): Promise<void> {
    const log = await this.#deps.logSpace?.read()
    if (log?.service === 'nats' && log.limitBytes === undefined && !this.log)
      this.#deps.logger.warn({}, 'the size of NATS is unknown, so no reserve is kept in it; set --nats-store-mb')
    this.log = log ?? this.log
  }

  #decide(): void {
    const { node, disk, logs, hosted } = this.#deps
    const led: (LedLog & { replica: Replica })[] = []
    for (const { tableId, leader, replica } of hosted())
      if (leader && !replica!.damage)
        led.push({ tableId, leader, replica: replica!, durable: replica!.progress.durable })
    const held = this.holds.enforce(led, this.logLimit)
    const own: ShortageRecord = {
      node,
      disk: this.#diskLevel(),
      diskError: disk.failure?.message,
      log: this.#logLevel(),
    }
    if (held.size > 0) own.held = Object.fromEntries(held)
    this.#own = own
    // With a higher limit, the usual checkpoints trim the logs in time.
    this.#isTight = this.diskLevel !== 'roomy' || (this.logLimit < TIGHT_BYTES && logs.size() > this.logLimit / 4)
    const full = this.#exchange.tablesAt('full', own)
    const exhausted = this.#exchange.tablesAt('exhausted', own)
    const shortageOf = (table: string): Shortage | undefined => {
      const { log } = own
      if (log?.level === 'exhausted') return { cause: `${log.service}-full`, refusesDeletes: true }
      if (exhausted.has(table)) return { cause: 'disk-full' }
      // A transaction that only deletes must be able to record its client token.
      if (!this.#exchange.isSystem(table)) {
        if (log?.level === 'full') return { cause: `${log.service}-full` }
        if (full.has(table)) return { cause: 'disk-full' }
      }
      return held.has(table) ? { cause: 'log-held' } : undefined
    }
    for (const { tableId, leader } of led) leader.limit(shortageOf(tableId))
    if (own.disk) this.#warn('the disk is full; delete items or tables, or enlarge it', this.disk!)
    if (own.log) this.#warn('the service that stores the logs is nearly full; see `tavola status`', this.log!)
    if (own.held) this.#warn('tables cannot grow until their logs are trimmed', { waitingFor: own.held })
  }

  #diskLevel(): ShortageRecord['disk'] {
    if (!this.disk) return undefined
    const { size, free, reserve } = this.disk
    if (free < reserveOf(size) / 2) return 'exhausted'
    return free < reserve * (this.#own.disk ? RESUME_RESERVES : 1) ? 'full' : undefined
  }

  #logLevel(): ShortageRecord['log'] {
    if (!this.log?.limitBytes) return undefined
    const { service, usedBytes, limitBytes, servers } = this.log
    const level = (['exhausted', 'full', 'low'] as const).find(level => usedBytes >= SHARES[level] * limitBytes)
    return level && { service, level, ...(servers && { servers }) }
  }

  #warn(message: string, fields: object): void {
    const now = this.#deps.clock.monotonic()
    if (now < (this.#warnedAt.get(message) ?? Number.NEGATIVE_INFINITY) + WARNING_MS) return
    this.#warnedAt.set(message, now)
    this.#deps.logger.warn({ ...fields }, message)
  }
}
