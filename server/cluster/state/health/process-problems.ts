/**
 * The problems that only a process itself can notice. It records them in the metadata while they last, so a healthy
 * process writes nothing. The record has an expiry time instead of a lease, because a starved process loses its leases.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import { LATENESS_WINDOW_MS } from '../../../base/load/event-loop-meter.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AppendMeter } from '../../../ports/log/append-meter.ts'
import type { LogStore } from '../../../ports/log/log.ts'
import { PROCESS_PROBLEMS } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import type { LeaseKeeper } from '../lease-keeper.ts'
import { duration } from '../problems/duration.ts'
import type { ProblemReason } from '../problems/reasons.ts'
import type { ClusterClock } from '../time/cluster-clock.ts'

export type ProcessProblem = {
  reason: ProblemReason
  level: 'down' | 'risk' | 'note'
  what: string
  doing: string
  /**
   * The storage node to which the process belongs. It is empty for an API server, and absent if all processes are
   * affected.
   */
  nodes?: string[]
  /** The controller's problems concern a table instead. */
  table?: string
}

type ProcessRecord = { problems: ProcessProblem[]; expiresAt: number }

/** Each operation on a store has its own object. */
export type StoreSync = { kind: 'sync' | 'checkpoint' }

/** `name` is unique among the running processes. */
export type Observed = {
  name: string
  node?: string
  appends?: AppendMeter
  logs?: Pick<LogStore, 'bottleneck' | 'impairedServers'>
  files?: { waitsFor: StoreSync | undefined }
  clock?: Pick<ClusterClock, 'fault'>
}

type Deps = { metadata: Metadata; leaseKeeper: LeaseKeeper; clock: Clock; logger: Logger }

const CHECK_MS = 3000
/** A record must soon end with its process, or a node that was killed would be taken for a starved one. */
const LIFETIME_MS = 12_000
/** A process is starved if it was late for this share of the time, or so late that it lost its lease. */
const STARVED_SHARE = 0.5
const SLOW_SECONDS = 0.25
/** The log is slow if most appends were slow in this many checks in a row. An election does not last that long. */
const SLOW_CHECKS = 5
/** After this many checks without an append, nothing is known about the log. */
const IDLE_CHECKS = 5
/** A store operation is slow if it outlasts this many checks. Unlike a duration, the count ignores a suspended process. */
const SLOW_STORE_CHECKS = { sync: 2, checkpoint: 10 }
/** A slow operation is reported for this long, which bridges the time until the next checkpoint. */
const SLOW_STORE_REPORT_MS = 90_000

export class ProcessMonitor {
  readonly #deps: Deps
  readonly #process: Observed
  readonly #checks: Periodic
  #counted = { all: 0, slow: 0 }
  #slowChecks = 0
  #idleChecks = 0
  #storeSync: { operation: StoreSync | undefined; checks: number } = { operation: undefined, checks: 0 }
  #slowStore: (StoreSync & { seenAt: number }) | undefined
  #reported: ProcessProblem[] = []

  constructor(deps: Deps, process: Observed) {
    this.#deps = deps
    this.#process = process
    const onError = (err: Error) => deps.logger.debug({ err }, 'cannot record the problems of this process; retrying')
    this.#checks = new Periodic(deps.clock, CHECK_MS, () => this.#check(), onError)
  }

  start(): void {
    const { leaseKeeper } = this.#deps
    // The lease of a single process never expires, and its machine may be a laptop that sleeps.
    if (leaseKeeper.lease?.validUntil() !== Number.POSITIVE_INFINITY) leaseKeeper.eventLoop.start()
    this.#checks.start()
  }

  stop(): void {
    this.#deps.leaseKeeper.eventLoop.stop()
    this.#checks.stop()
  }

  async #check(): Promise<void> {
    const { metadata, clock, logger } = this.#deps
    const { name, node } = this.#process
    const findings = [this.#starvation(), this.#slowLog() ?? this.#busyNats(), this.#slowStores(), this.#wrongClock()]
    const problems = findings.flatMap((found): ProcessProblem[] =>
      found ? [{ level: 'risk', ...found, nodes: node === undefined ? [] : [node] }] : [],
    )
    problems.push(...this.#impairedNatsServers())
    if (problems.length === 0 && this.#reported.length === 0) return
    for (const { reason, what, doing } of problems)
      if (!this.#reported.some(known => known.reason === reason)) logger.warn({ reason }, `${what}; ${doing}`)
    this.#reported = problems
    await recordProcessProblems(metadata, name, problems, clock.now())
  }

  #starvation() {
    const { leaseKeeper, clock } = this.#deps
    const lateMs = leaseKeeper.eventLoop.lateMs()
    const hasLostLease = clock.monotonic() - leaseKeeper.starvedAt < LATENESS_WINDOW_MS && lateMs > 0
    if (!hasLostLease && lateMs < STARVED_SHARE * LATENESS_WINDOW_MS) return undefined
    const late = `its event loop was recently ${(lateMs / 1000).toFixed(1)} s late`
    return {
      reason: 'ProcessStarved' as const,
      what: `${this.#process.name} lacks CPU or was suspended: ${late}${hasLostLease ? ', and it lost its lease' : ''}`,
      doing:
        'give it more CPU or reduce its load; check its CPU limit, and its machine for competing work and swapping',
    }
  }

  #wrongClock() {
    const { name, clock } = this.#process
    const fault = clock?.fault
    if (!fault) return undefined
    const { aheadMs, rival } = fault
    const offset = `the clock of ${name} is ${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`
    return {
      reason: 'ClockOffset' as const,
      what: rival ? `${offset} the clock of ${rival}, and neither has a majority` : `${offset} most other clocks`,
      doing: rival
        ? 'synchronize the clocks of both machines; nothing expires in this process until then'
        : 'synchronize the clock of its machine; the process uses the time of the others until then',
    }
  }

  #slowStores() {
    const { name, files } = this.#process
    const now = this.#deps.clock.monotonic()
    const operation = files?.waitsFor
    const checks = operation === this.#storeSync.operation ? this.#storeSync.checks + 1 : 0
    this.#storeSync = { operation, checks }
    if (operation && checks >= SLOW_STORE_CHECKS[operation.kind]) this.#slowStore = { ...operation, seenAt: now }
    if (!this.#slowStore || now - this.#slowStore.seenAt > SLOW_STORE_REPORT_MS) return undefined
    const { kind } = this.#slowStore
    const seconds = (SLOW_STORE_CHECKS[kind] * CHECK_MS) / 1000
    return {
      reason: 'FileSyncSlow' as const,
      what: `the disk of ${name} is slow: a ${kind} of a store has taken more than ${seconds} s`,
      doing: 'check its volume for competing load, IOPS limits and hardware errors; the log keeps the writes meanwhile',
    }
  }

  /** All storage processes report the same text, which `readProcessProblems` returns once. */
  #impairedNatsServers(): ProcessProblem[] {
    const { slow = [], separated = [] } = this.#process.logs?.impairedServers?.() ?? {}
    const problems: ProcessProblem[] = slow.map(server => ({
      reason: 'NatsServerSlow',
      level: 'risk',
      what: `the NATS server ${server} has recently taken much longer than the others to store writes`,
      doing: 'other servers lead the logs until it has been well for a while; check its disk, CPU and network',
    }))
    if (separated.length > 0)
      problems.push({
        reason: 'NatsServersSeparated',
        level: 'risk',
        what: `the NATS servers ${separated.toSorted().join(', ')} have recently lacked a route to another server`,
        doing: 'the servers that reach all others lead the logs meanwhile; check the network between these servers',
      })
    return problems
  }

  #busyNats() {
    const { name, logs } = this.#process
    const servers = logs?.bottleneck?.()
    if (servers === undefined) return undefined
    return {
      reason: 'NatsBusy' as const,
      level: 'note' as const,
      what: `NATS limits the writes of ${name}, which has CPU to spare and waits for ${servers}`,
      doing: 'add NATS servers, or give them faster disks or more CPU; see docs/reference/nats.md',
    }
  }

  #slowLog() {
    const { name, appends } = this.#process
    if (!appends) return undefined
    const before = this.#counted
    this.#counted = { all: appends.seconds.count, slow: appends.slowerThan(SLOW_SECONDS) }
    const all = this.#counted.all - before.all
    const slow = this.#counted.slow - before.slow
    this.#idleChecks = all === 0 ? this.#idleChecks + 1 : 0
    if (slow > all / 2) this.#slowChecks += 1
    else if (all > 0 || this.#idleChecks >= IDLE_CHECKS) this.#slowChecks = 0
    if (this.#slowChecks < SLOW_CHECKS) return undefined
    return {
      reason: 'LogSyncSlow' as const,
      what: `most writes of ${name} wait more than ${SLOW_SECONDS * 1000} ms for the log to be synced`,
      doing:
        'check the disks that hold the log for competing load and IOPS limits; in a cluster, also the CPU and network of NATS',
    }
  }
}

/** Replaces the problems of a process, and removes the records that ended processes left. Errors: MetadataUnavailable. */
export async function recordProcessProblems(
  metadata: Metadata,
  name: string,
  problems: ProcessProblem[],
  now: number,
  lifetimeMs = LIFETIME_MS,
): Promise<void> {
  const key = PROCESS_PROBLEMS + name
  const value = JSON.stringify({ problems, expiresAt: now + lifetimeMs } satisfies ProcessRecord)
  if (problems.length > 0) return void (await metadata.commit({ guards: [], puts: [{ key, value }] }))
  for (const { key: other, value, version } of await metadata.list(PROCESS_PROBLEMS))
    if (other === key || (JSON.parse(value) as ProcessRecord).expiresAt <= now)
      await metadata.commit({ guards: [{ key: other, version }], deletes: [other] })
}

/** A problem that several processes report is returned once. Errors: MetadataUnavailable. */
export async function readProcessProblems(metadata: Metadata, now: number): Promise<ProcessProblem[]> {
  const records = (await metadata.list(PROCESS_PROBLEMS)).map(({ value }) => JSON.parse(value) as ProcessRecord)
  const problems = records.flatMap(({ problems, expiresAt }) => (expiresAt > now ? problems : []))
  return [...new Map(problems.map(problem => [JSON.stringify(problem), problem])).values()]
}
