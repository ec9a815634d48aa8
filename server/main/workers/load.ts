/** Measures how busy a process is, and how much room the machine has for more processes. */
import { readFileSync } from 'node:fs'
import { availableParallelism, cpus } from 'node:os'
import type { Clock } from '../../base/clock.ts'
import { eventLoopOf } from '../../base/load/event-loop-meter.ts'
import { memoryLimit } from '../../base/load/memory-limit.ts'
import { cpuSeconds } from '../../telemetry/node-metrics.ts'
import { cpuQuota } from './cpu-quota.ts'

export type ProcessCount = number | 'auto'

/** `auto` runs no more than one process for this much memory. */
const BYTES_PER_PROCESS = 1024 ** 3

/** The load of one process since the previous measurement. */
export type CpuLoad = {
  /** The share of the time in which the event loop was not waiting, from 0 to 1. */
  busy: number
  /** The CPU time used per second. */
  cores: number
}

/** The load of a process that handles requests. `rate` counts them per second. */
export type Load = CpuLoad & { rate: number; connections: number }

/** The load of a storage process, with the applied position and the new calls of each of its partitions. */
export type StorageLoad = CpuLoad & { positions: [partition: string, position: number][]; calls: Map<string, number> }

export function cpuMeter(clock: Clock): () => CpuLoad {
  const busy = eventLoopOf(clock).utilization()
  const cores = ratePerSecond(cpuSeconds)
  return () => ({ busy: busy() ?? 0, cores: cores() })
}

export function loadMeter(
  clock: Clock,
  served: () => number,
  connections: () => number | Promise<number>,
): () => Promise<Load> {
  const cpu = cpuMeter(clock)
  const rate = ratePerSecond(served)
  return async () => ({ ...cpu(), rate: rate(), connections: await connections() })
}

/** For `auto`, the limit follows the CPU affinity, the cgroup's CPU quota and the memory. */
export function processLimit(count: ProcessCount): number {
  if (count !== 'auto') return count
  const memory = memoryLimit()
  return Math.max(1, Math.floor(Math.min(availableParallelism(), cpuQuota(), memory / BYTES_PER_PROCESS)))
}

/** The returned function tells how many of the cores that this process may use were idle since its previous call. */
export function idleCoresMeter(): () => number {
  return ratePerSecond(() => {
    try {
      return idleSeconds(readFileSync('/proc/stat', 'latin1'), readFileSync('/proc/self/status', 'latin1'))
    } catch {
      return cpus().reduce((sum, { times }) => sum + times.idle, 0) / 1000
    }
  })
}

/** Adds up the idle and I/O wait times of the allowed CPUs. Linux counts them in hundredths of a second. */
export function idleSeconds(stat: string, status: string): number {
  const allowed = BigInt(`0x${/^Cpus_allowed:\s*(\S+)/m.exec(status)![1]!.replaceAll(',', '')}`)
  let ticks = 0
  for (const [, cpu, idle, wait] of stat.matchAll(/^cpu(\d+) \d+ \d+ \d+ (\d+) (\d+)/gm))
    if ((allowed >> BigInt(cpu!)) & 1n) ticks += Number(idle) + Number(wait)
  return ticks / 100
}

function ratePerSecond(read: () => number): () => number {
  let last = { value: read(), time: performance.now() }
  return () => {
    const before = last
    last = { value: read(), time: performance.now() }
    return ((last.value - before.value) * 1000) / (last.time - before.time)
  }
}
