/**
 * Runs Tavola with short intervals for TTL sweeps, splits and merges. It kills itself at the point that the file named by
 * `KILL_POINT` describes. It reads that file at its start, and again on SIGUSR2.
 */
import { existsSync, readFileSync, writeSync } from 'node:fs'
import { readConfig } from '../../../server/main/cli/config.ts'
import { createLogger } from '../../../server/main/cli/logger.ts'
import { startNode } from '../../../server/main/embedded.ts'
import type { LogStore, PartitionLog } from '../../../server/ports/log/log.ts'
import { type KillPoint, kindsOf, REACHED } from './kill-points.ts'

let point: KillPoint | undefined

function arm(): void {
  const path = process.env.KILL_POINT!
  if (existsSync(path)) point = JSON.parse(readFileSync(path, 'utf8'))
}

function end(): never {
  writeSync(2, `${REACHED}\n`)
  process.kill(process.pid, 'SIGKILL')
  throw new Error('The process has survived SIGKILL.')
}

function withKillPoints(log: PartitionLog): PartitionLog {
  const append = log.append.bind(log)
  const appendAndEnd = async (time: KillPoint['time'], ...args: Parameters<typeof append>): Promise<void> => {
    if (time === 'before') end()
    await append(...args)
    if (time === 'durable') end()
    // An entry is applied one microtask after it becomes durable, and answered a few microtasks later.
    queueMicrotask(() => queueMicrotask(() => queueMicrotask(end)))
  }
  log.append = (...args) =>
    point && kindsOf(args[0]).includes(point.kind) && --point.count === 0
      ? appendAndEnd(point.time, ...args)
      : append(...args)
  return log
}

function aroundLogs(logs: LogStore): LogStore {
  const open = logs.open.bind(logs)
  logs.open = async (...args) => withKillPoints(await open(...args))
  return logs
}

arm()
process.on('SIGUSR2', arm)
const config = readConfig(process.argv)
if (config.role !== 'embedded') throw new Error('This program runs only the single process.')
const intervals = { sweepMs: 100, growthMs: 700, idleMs: 3000 }
const node = await startNode({ ...config, ...intervals, logger: createLogger(config.logLevel), aroundLogs })
process.once('SIGTERM', () => void node.close().then(() => process.exit(0)))
console.log(`serves on ${node.endpoint}`)
