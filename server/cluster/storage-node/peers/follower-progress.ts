/**
 * Tracks the followers of the partitions led here, so that the log is kept for them (INV-R6). A follower that is down
 * for longer than the grace period no longer holds the log, and copies a store when it returns. The furthest follower
 * always holds the log, because trimmed entries would otherwise exist on the leader's disk alone.
 *
 * A follower that has made all of the leader's entries durable is settled. Only a few of those are asked in each round.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'
import type { Position } from '../../../ports/log/log.ts'

const ANSWER_MS = 2000
/** Settled followers take turns, because one may have stopped, or be ahead of a leader that was fenced. */
const SETTLED_PER_ROUND = 32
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

/** `isHeard` tells whether the replica was running when its node last answered about it. */
type Progress = {
  node: string
  durable: Position
  at: number
  isHeard: boolean
  isComing?: boolean
  /** The log is not kept for the follower while `durable` has this value. */
  revokedAt?: Position
}
type Led = { applied(): Position; followers: Progress[] }

export class FollowerProgress extends Periodic {
  readonly #deps: FollowerProgressDeps
  readonly #grace: Grace
  readonly #led = new Map<string, Led>()
  /** The place in `#led` from which settled followers are asked next. */
  #turn = 0

  constructor(deps: FollowerProgressDeps, grace: Grace) {
    super(deps.clock, grace.roundMs, () => this.ask())
    this.#deps = deps
    this.#grace = grace
  }

  /** Starts or updates the tracking of a partition that is led here. `applied` returns the leader's position. */
  watch(partition: string, replicas: string[], applied: () => Position): void {
    const at = this.#deps.clock.monotonic()
    const before = this.#led.get(partition)?.followers
    const followers = replicas
      .filter(node => node !== this.#deps.node)
      .map(node => before?.find(known => known.node === node) ?? { node, durable: 0, at, isHeard: false })
    this.#led.set(partition, { applied, followers })
  }

  forget(partition: string): void {
    this.#led.delete(partition)
  }

  /** Returns the position that is durable in the stores of all followers that still hold the log. */
  durable(partition: string): Position {
    return Math.min(...this.holds(partition).map(({ durable }) => durable))
  }

  /** Returns those followers. A hold cannot be revoked if it is the furthest, or if a running copy depends on it. */
  holds(partition: string): { node: string; durable: Position; revoke?(): void }[] {
    const followers = this.#led.get(partition)?.followers ?? []
    const now = this.#deps.clock.monotonic()
    // A copy that is still running is no second disk.
    const complete = followers.filter(({ isComing }) => !isComing)
    const furthest = Math.max(...(complete.length > 0 ? complete : followers).map(({ durable }) => durable))
    return followers.flatMap(progress => {
      const { node, durable, at, isComing, revokedAt } = progress
      if (durable === furthest) return { node, durable }
      if (durable === revokedAt || !this.#holdsLog(now - at)) return []
      if (isComing && now - at <= SHORT_GRACE_MS) return { node, durable }
      return { node, durable, revoke: () => void (progress.revokedAt = durable) }
    })
  }

  /** The size of the logs is a sum over all partitions, so it is computed only if it matters. */
  #holdsLog(silentMs: number): boolean {
    const { ms, bytes } = this.#grace
    return silentMs <= ms && (silentMs <= SHORT_GRACE_MS || this.#deps.logBytes() <= bytes)
  }

  /** Polls each node once. The followers of `urgent` are asked even if they are settled. */
  async ask(urgent?: string): Promise<void> {
    const byNode = new Map<string, { asked: Map<string, Progress>; skipped: Progress[] }>()
    const [{ size }, turn] = [this.#led, this.#turn]
    this.#turn = size <= SETTLED_PER_ROUND ? 0 : (turn + SETTLED_PER_ROUND) % size
    let place = 0
    for (const [partition, { applied, followers }] of this.#led) {
      const hasTurn = (((place++ - turn) % size) + size) % size < SETTLED_PER_ROUND || partition === urgent
      for (const progress of followers) {
        let lists = byNode.get(progress.node)
        if (!lists) byNode.set(progress.node, (lists = { asked: new Map(), skipped: [] }))
        // A node is asked about at least one partition, which shows whether it is up.
        const isSettled = progress.isHeard && progress.durable >= applied()
        if (isSettled && !hasTurn && lists.asked.size > 0) lists.skipped.push(progress)
        else lists.asked.set(partition, progress)
      }
    }
    // A node that does not answer keeps its previous progress.
    await Promise.allSettled([...byNode].map(([node, { asked, skipped }]) => this.#askNode(node, asked, skipped)))
  }

  async #askNode(node: string, asked: Map<string, Progress>, skipped: Progress[]): Promise<void> {
    const { nodeClient, clock } = this.#deps
    const standings = await withTimeout(clock, ANSWER_MS, nodeClient.standings(node, [...asked.keys()]))
    const at = clock.monotonic()
    for (const progress of skipped) progress.at = at
    for (const [partition, progress] of asked) {
      const standing = standings.get(partition)
      progress.isHeard = standing !== undefined && !standing.isStopped
      if (progress.isHeard) Object.assign(progress, { durable: standing!.durable, isComing: standing!.isComing, at })
    }
  }
}
