/**
 * Lets consumers wait for changes of partitions without polling each. One call per storage node shows which partitions
 * have had entries lately, and they stay in that list for much longer than a round takes.
 */

import type { Clock } from '../../base/clock.ts'
import { Periodic } from '../../base/periodic.ts'
import { withTimeout } from '../../base/timeout.ts'
import { NODES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { parseNode } from '../state/records.ts'
import { askForActive, type Reporters } from '../state/replica-reports.ts'

export type IdlePartitionsDeps = { metadata: Pick<Metadata, 'list'>; reporters?: Reporters; clock: Clock }

const ROUND_MS = 200
/** If a node is slower than this, all consumers read for themselves. */
const ANSWER_MS = 500
/** Reading this many partitions is cheaper than asking all nodes. */
const FEW = 16
/** This bounds the delay if a change was missed, for example because this process was frozen. */
const MAX_WAIT_MS = 60_000

export class IdlePartitions {
  readonly #deps: IdlePartitionsDeps
  readonly #rounds: Periodic
  readonly #waits = new Map<string, PromiseWithResolvers<void> & { until: number }>()

  constructor(deps: IdlePartitionsDeps) {
    this.#deps = deps
    this.#rounds = new Periodic(deps.clock, ROUND_MS, () => this.#round())
  }

  /** Resolves when the partition may have changed. */
  changed(partition: string): Promise<void> {
    let wait = this.#waits.get(partition)
    if (!wait) {
      wait = { ...Promise.withResolvers<void>(), until: this.#deps.clock.monotonic() + MAX_WAIT_MS }
      this.#waits.set(partition, wait)
    }
    this.#rounds.start()
    return wait.promise
  }

  /** Call this after the consumers have stopped. */
  stop(): void {
    this.#rounds.stop()
  }

  async #round(): Promise<void> {
    const { clock } = this.#deps
    if (this.#waits.size === 0) return this.stop()
    const isAsked = this.#waits.size > FEW
    const active = isAsked ? await withTimeout(clock, ANSWER_MS, this.#active()).catch(() => undefined) : undefined
    const now = clock.monotonic()
    for (const [partition, { until, resolve }] of this.#waits) {
      if (active && !active.has(partition) && now < until) continue
      this.#waits.delete(partition)
      resolve()
    }
  }

  async #active(): Promise<Set<string> | undefined> {
    const { metadata, reporters, clock } = this.#deps
    const nodes = reporters && (await metadata.list(NODES)).map(({ value }) => parseNode(value))
    return nodes && askForActive(reporters, nodes, clock)
  }
}
