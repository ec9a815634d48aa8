/**
 * Measures the disk, request thread, log connection and lease of a storage process. These measurements are the
 * process's evidence that it is impaired (state/health/symptoms.ts).
 */

import type { Clock } from '../../../base/clock.ts'
import type { Engine } from '../../../engine/store/engines/engine.ts'
import type { LogStore } from '../../../ports/log/log.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'
import { AILING_MS, ENDLESS_MS, type Sampler } from '../../state/health/symptoms.ts'
import type { LeaseKeeper } from '../../state/lease-keeper.ts'

/** `limit` is in cores, and infinite if there is none. `usedMs` is the CPU time of all threads of the process. */
export type ProcessCpu = { limit(): number; usedMs(): number }

export type SelfCheckDeps = {
  node: string
  clock: Clock
  leaseKeeper: Pick<LeaseKeeper, 'eventLoop' | 'lease'>
  engine: Pick<Engine, 'readTimes'>
  logs: Pick<LogStore, 'disconnectedMs'>
  cpu?: ProcessCpu
  /** Writes and syncs a small file, and never rejects. Only a node's main process has it. */
  probeDisk?(): Promise<unknown>
  /** A process that is opening its partitions is busy for a good reason. */
  isReady(): boolean
}

/** The disk is probed at this interval, and continuously while it is slow. */
const PROBE_MS = 3000
/** A single loss of the lease is an ordinary failover. A second one within `againMs` is a symptom for `shownMs`. */
const LOST_LEASE = { againMs: 60_000, shownMs: 6000 }
/** A process that uses this share of its CPU limit has used it up. */
const USED_UP = 0.7

export function selfCheck(deps: SelfCheckDeps): Sampler {
  const { node, clock, leaseKeeper, engine, logs, cpu, probeDisk, isReady } = deps
  const { eventLoop } = leaseKeeper
  // Only this process's idle time counts as a wait for the disk. While it is busy or stalled, it could not notice that
  // the disk has answered.
  const idleClock = () => clock.monotonic() - (clock.busyMs?.() ?? 0)
  const beginWait = () => {
    const [begunAt, idleAt] = [clock.monotonic(), idleClock()]
    return () => idleClock() - idleAt - eventLoop.lateMs(clock.monotonic() - begunAt)
  }
  let probe: { begunAt: number; waitMs(): number; ms?: number } | undefined
  let reads = engine.readTimes?.()
  const busyWhileReading = eventLoop.utilization()

  /** An idle node and a follower read nothing, so only a probe shows that their disk is still slow. */
  const syncMs = () => {
    if (probe && probe.ms === undefined) return probe.waitMs()
    const { ms = 0, begunAt = Number.NEGATIVE_INFINITY } = probe ?? {}
    if (probeDisk && (ms >= AILING_MS || clock.monotonic() - begunAt >= PROBE_MS)) {
      probe = { begunAt: clock.monotonic(), waitMs: beginWait() }
      void probeDisk().then(() => (probe!.ms = probe!.waitMs()))
    }
    return ms
  }
  const readMs = (elapsedMs: number) => {
    const [before, busy] = [reads, busyWhileReading() ?? 0]
    reads = engine.readTimes?.()
    if (!before || !reads || reads.count === before.count) return 0
    const meanMs = (reads.ms - before.ms) / (reads.count - before.count)
    return meanMs * (1 - busy) - eventLoop.lateMs(elapsedMs + meanMs)
  }
  const throttling = eventLoop.throttling()
  const stoppedMs = (elapsedMs: number) => 1000 * Math.max(throttling(), eventLoop.lateMs(elapsedMs) / elapsedMs)
  const leaseMs = leaseCheck(leaseKeeper, clock)
  let usedMs = cpu?.usedMs() ?? 0
  const isAtLimit = (elapsedMs: number) => {
    const before = usedMs
    usedMs = cpu?.usedMs() ?? 0
    return cpu !== undefined && usedMs - before >= USED_UP * cpu.limit() * elapsedMs
  }
  return elapsedMs => [
    { node, sign: 'limit', ms: isAtLimit(elapsedMs) ? ENDLESS_MS : 0 },
    { node, sign: 'disk', ms: Math.max(syncMs(), readMs(elapsedMs)) },
    { node, sign: 'cpu', ms: isReady() ? stoppedMs(elapsedMs) : 0 },
    { node, sign: 'log', ms: logs.disconnectedMs ?? 0 },
    { node, sign: 'lease', ms: leaseMs() },
  ]
}

function leaseCheck(leaseKeeper: Pick<LeaseKeeper, 'lease'>, clock: Clock): () => number {
  let held: Lease | undefined
  let isRepeated = false
  /** The last time at which a lease was lost, or had not been replaced yet. */
  let lackedAt = Number.NEGATIVE_INFINITY
  return () => {
    const now = clock.monotonic()
    const isValid = (lease: Lease | undefined) => lease !== undefined && lease.validUntil() > now
    if (held && !isValid(held)) isRepeated = now - lackedAt < LOST_LEASE.againMs
    if (!isValid(held ?? leaseKeeper.lease)) lackedAt = now
    held = isValid(leaseKeeper.lease) ? leaseKeeper.lease : undefined
    return isRepeated && now - lackedAt < LOST_LEASE.shownMs ? ENDLESS_MS : 0
  }
}
