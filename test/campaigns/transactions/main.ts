/** Runs Tavola and kills it at the step named in the environment: `MOMENT='{"kind":"prepare",...}'`. */
import { writeSync } from 'node:fs'
import { silent } from '../../../server/base/logger.ts'
import { readConfig } from '../../../server/main/cli/config.ts'
import { startNode } from '../../../server/main/embedded.ts'
import type { LogStore, PartitionLog } from '../../../server/ports/log/log.ts'
import { type KillPoint, kindsOf } from './kill-points.ts'

const moment = JSON.parse(process.env.MOMENT!) as KillPoint
let left = moment.count

function end(): never {
  writeSync(2, 'the moment has come\n')
  process.kill(process.pid, 'SIGKILL')
  throw new Error('still alive')
}

class EndingLog implements PartitionLog {
  readonly depth = 4
  readonly isSilent = false
  readonly #log: PartitionLog

  constructor(log: PartitionLog) {
    this.#log = log
  }

  async append(bytes: Uint8Array, expected: number): Promise<void> {
    const isIt = kindsOf(bytes).includes(moment.kind) && --left === 0
    if (isIt && moment.time === 'before') end()
    await this.#log.append(bytes, expected)
    if (isIt && moment.time === 'durable') end()
    // An entry is applied one microtask after it becomes durable, and answered a few microtasks later.
    if (isIt) queueMicrotask(() => queueMicrotask(() => queueMicrotask(end)))
  }

  end = () => this.#log.end()
  start = () => this.#log.start()
  read: PartitionLog['read'] = (after, maxBytes) => this.#log.read(after, maxBytes)
  trim: PartitionLog['trim'] = upTo => this.#log.trim(upTo)
  refresh = () => this.#log.refresh()
  resume = (end: number) => this.#log.resume(end)
  wait: PartitionLog['wait'] = (after, signal) => this.#log.wait(after, signal)
}

function ending(logs: LogStore): LogStore {
  return {
    isRemote: logs.isRemote,
    open: async (partition, base) => new EndingLog(await logs.open(partition, base)),
    drop: partition => logs.drop(partition),
    partitions: () => logs.partitions(),
    size: () => logs.size(),
    close: () => logs.close(),
  }
}

const config = readConfig(process.argv)
if (config.role !== 'embedded') throw new Error('the campaign runs one process')
const { endpoint } = await startNode({ ...config, logger: silent, aroundLogs: ending })
console.log(`serves on ${endpoint}`)
