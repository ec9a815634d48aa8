/**
 * A table grows to many partitions and back, while clients read, write, move money, scan and query an index. They also
 * follow its stream while it grows. Nothing may be missing or repeated, no request may fail after the SDK's retries,
 * and all histories must be linearizable.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { spawnTavola } from '../../../scripts/harness/process.ts'
import { randomOf } from '../../../scripts/harness/random.ts'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { TABLE } from '../crash/api.ts'
import { Load } from '../faults/load.ts'
import { Verifier } from '../faults/verifier.ts'
import { Teller } from '../transactions/teller.ts'
import { Filler } from './filler.ts'
import { Meter } from './meter.ts'

export type GrowthOptions = {
  port: number
  /** The number of partitions to reach. */
  partitions: number
  seed: number
  /** The length of each steady phase. */
  quietMs: number
  /** The time limit for growing, and for shrinking. */
  patienceMs: number
  report(line: string): void
}

const MAIN = fileURLToPath(new URL('./main.ts', import.meta.url))
const ITEM_BYTES = 960
const SPLIT_BYTES = 24_000
/** The final size of a partition as a share of the split threshold. */
const FULL = 0.6
const POLL_MS = 300

/** Runs the campaign, and rejects if a check fails. */
export async function runGrowth(options: GrowthOptions): Promise<void> {
  const { port, partitions, seed, quietMs, report } = options
  const temp = await makeTempFolder()
  const flags = { port, 'data-dir': temp.path, 'split-bytes': SPLIT_BYTES, 'split-rate': 0 }
  const command = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
  const node = await spawnTavola([], { main: MAIN, command })
  const judge = await Verifier.open([node.endpoint], [new Teller(randomOf(seed, 100))])
  const phases = new Phases(judge, node.endpoint, options)
  try {
    const rest = () => sleep(quietMs)
    const quiet = await phases.play('quiet', rest)
    const grown = await phases.play('growing', async filler => {
      await filler.fill(Math.ceil((partitions * SPLIT_BYTES * FULL) / ITEM_BYTES))
      await phases.resharded(open => open >= partitions)
    })
    const big = await phases.play('quiet', rest)
    // A table with a stream is not merged (INV-S7).
    await judge.disableStream()
    const shrunk = await phases.play('shrinking', async filler => {
      await filler.empty()
      await phases.resharded(open => open === 1)
    })
    const small = await phases.play('quiet', rest)
    const ratio = (moving: number, ...still: number[]) => (moving / Math.min(...still)).toFixed(1)
    report(
      `p99 while growing ${ratio(grown, quiet, big)} times, while shrinking ${ratio(shrunk, big, small)} times the quiet one's`,
    )
  } finally {
    phases.close()
    await node.kill()
    await temp.remove()
  }
}

class Phases {
  readonly #judge: Verifier
  readonly #options: GrowthOptions
  readonly #endpoint: string
  readonly #filler: Filler
  #phases = 0

  constructor(judge: Verifier, endpoint: string, options: GrowthOptions) {
    this.#judge = judge
    this.#options = options
    this.#endpoint = endpoint
    this.#filler = new Filler(judge.clients[0]!.dynamodb)
  }

  close(): void {
    this.#judge.close()
  }

  /** Runs one phase and returns its p99 latency in milliseconds. */
  async play(what: string, work: (filler: Filler) => Promise<void>): Promise<number> {
    const { seed, report } = this.#options
    const number = ++this.#phases
    const { clients, tellers } = this.#judge
    const filler = this.#filler
    const start = performance.now()
    let isOver = false
    const load = new Load({ prefix: `g${number}`, seed: seed + number, clients, tellers, paceMs: 50 })
    const meter = new Meter(clients[0]!.dynamodb)
    const before = filler.walks
    const walking = filler.walk(() => isOver)
    walking.catch(() => {})
    try {
      await Promise.race([work(filler), walking])
    } finally {
      isOver = true
      await load.stop()
    }
    const { count, p99 } = meter.p99()
    await meter.stop()
    await walking
    const seconds = (performance.now() - start) / 1000
    const settled = await this.#judge.verify(load)
    const { requests, failed, failures, slowestMs } = load.tally
    report(
      `${what}, ${await this.#open()} partitions and ${await this.#bytes()} bytes after ${seconds.toFixed(0)} s: p99 of ${count} requests ${p99.toFixed(1)} ms; ${requests} of others, ${failed} failed, the slowest took ${slowestMs.toFixed(0)} ms; ${filler.walks - before} walks; settled in ${settled.toFixed(0)} ms`,
    )
    if (failed > 0) throw new Error([...failures].map(([why, count]) => `${count} ${why}`).join(', '))
    return p99
  }

  /** Waits for the number of partitions, and rejects after a timeout. */
  async resharded(isEnough: (open: number) => boolean): Promise<void> {
    const check = async () => {
      const open = await this.#open()
      if (!isEnough(open)) throw new Error(`the table still has ${open} partitions and ${await this.#bytes()} bytes`)
    }
    await waitForSuccess('the table is resharded', check, { limitMs: this.#options.patienceMs, pauseMs: POLL_MS })
  }

  async #bytes(): Promise<number> {
    const { Table } = await this.#judge.clients[0]!.dynamodb.describeTable({ TableName: TABLE })
    return Table!.TableSizeBytes!
  }

  /** Counts the partitions that serve the table's items. */
  async #open(): Promise<number> {
    const { partitions } = (await (await fetch(`${this.#endpoint}/admin/cluster`)).json()) as ClusterStatus
    return partitions.filter(({ name }) => new RegExp(`^${TABLE}/\\d+$`).test(name)).length
  }
}
