/**
 * Tracks the followers of the partitions led here, so that the log is kept for them (INV-R6). A follower that is down
 * for longer than the grace period no longer holds the log, and copies a file when it returns. The furthest follower
 * always holds the log, because trimmed entries would otherwise exist on the leader's disk alone.
 */

import type { Clock } from '../../base/clock.ts'
import { Periodic } from '../../base/periodic.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { NodeClient } from '../../engine/replica/node-client.ts'
import type { Position } from '../../ports/log/log.ts'

const ANSWER_MS = 2000
/** The grace period while the log exceeds `Grace.bytes`. */
const SHORT_GRACE_MS = 60_000

export type Grace = {
  /** The time for which the log is kept for a follower that does not answer. */
  ms: number
  /** The log size above which that time drops to one minute. */
  bytes: number
  /** The interval at which followers are polled. */
  roundMs: number
}

export const GRACE: Grace = { ms: 3600_000, bytes: 4 * 1024 ** 3, roundMs: 5000 }

export type FollowerProgressDeps = {
  node: string
  nodeClient: NodeClient
  clock: Clock
  /** Returns the total size of the untrimmed logs. */
  logBytes(): number
}

type Progress = { durable: Position; at: number }

export class FollowerProgress extends Periodic {
  readonly #deps: FollowerProgressDeps
  readonly #grace: Grace
  /** The last answers, by partition and node. */
  readonly #progress = new Map<string, Map<string, Progress>>()

  constructor(deps: FollowerProgressDeps, grace: Grace) {
    super(deps.clock, grace.roundMs, () => this.ask())
    this.#deps = deps
    this.#grace = grace
  }

  /** Starts or updates the tracking of a partition that is led here. */
  watch(partition: string, replicas: string[]): void {
    const at = this.#deps.clock.monotonic()
    const before = this.#progress.get(partition)
    const others = replicas.filter(node => node !== this.#deps.node)
    this.#progress.set(partition, new Map(others.map(node => [node, before?.get(node) ?? { durable: 0, at }])))
  }

  forget(partition: string): void {
    this.#progress.delete(partition)
  }

  /** Returns the position that is durable in the files of all followers that still hold the log. */
  durable(partition: string): Position {
    const heard = this.#progress.get(partition)
    if (!heard || heard.size === 0) return Number.POSITIVE_INFINITY
    const all = [...heard.values()]
    const now = this.#deps.clock.monotonic()
    // The size is a sum over all partitions, so it is computed only if it matters.
    const isLong = all.some(({ at }) => at < now - SHORT_GRACE_MS) && this.#deps.logBytes() > this.#grace.bytes
    const since = now - (isLong ? Math.min(this.#grace.ms, SHORT_GRACE_MS) : this.#grace.ms)
    const furthest = Math.max(...all.map(({ durable }) => durable))
    return Math.min(furthest, ...all.filter(({ at }) => at >= since).map(({ durable }) => durable))
  }

  /** Polls each node once for all partitions that it shares with this one. */
  async ask(): Promise<void> {
    const { nodeClient, clock } = this.#deps
    const byNode = new Map<string, string[]>()
    for (const [partition, heard] of this.#progress)
      for (const node of heard.keys()) byNode.set(node, [...(byNode.get(node) ?? []), partition])
    const asked = [...byNode].map(async ([node, partitions]) => {
      const standings = await withTimeout(clock, ANSWER_MS, nodeClient.standings(node, partitions))
      for (const [partition, { durable, isStopped }] of standings)
        if (!isStopped) this.#progress.get(partition)?.set(node, { durable, at: clock.monotonic() })
    })
    // A node that does not answer keeps its previous progress.
    await Promise.allSettled(asked)
  }
}
