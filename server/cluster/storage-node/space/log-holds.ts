/**
 * Limits the bytes that each table keeps in the logs that this process leads, whatever holds them.
 *
 * A table over the limit cannot grow until its logs are trimmed, which slows it to the pace of its slowest holder. A
 * holder that has stopped is given up instead if no write depends on it: the archive gets a gap, a backup starts again,
 * and a follower copies a store. Indexes, the leader's store and the furthest follower are never given up (INV-R6).
 */
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import { ARCHIVE } from '../../../engine/replica/reads/history.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { FollowerProgress } from '../peers/follower-progress.ts'

/** Healthy followers and archives move their holds more often than this. */
export const STUCK_MS = 75_000
/** Backups stop yielding to requests when their table's logs exceed this share of the limit. */
const URGENT_SHARE = 0.25

/** `durable` is the position up to which the leader's own store needs no log. */
export type LedLog = { tableId: string; leader: Leader; durable: Position }

type Hold = { id: string; holder: string; position: Position; revoke?(): void }
type LogHoldsDeps = { followers: Pick<FollowerProgress, 'holds'>; clock: Clock; logger: Logger }

export class LogHolds {
  revoked = 0
  readonly #deps: LogHoldsDeps
  /** The monotonic time since which each hold has kept entries without moving. */
  #since = new Map<string, number>()

  constructor(deps: LogHoldsDeps) {
    this.#deps = deps
  }

  /** Revokes stuck holds, and returns the tables that are still over `limit`, each with what holds the most. */
  enforce(logs: LedLog[], limit: number): Map<string, string> {
    const before = this.#since
    const now = this.#deps.clock.monotonic()
    this.#since = new Map()
    const over = new Map<string, string>()
    for (const [table, own] of Map.groupBy(logs, ({ tableId }) => tableId)) {
      const total = own.reduce((sum, { leader }) => sum + bytesAfter(leader, 0), 0)
      for (const { leader } of own) leader.history.isUrgent = total > URGENT_SHARE * limit
      const isOver = total > limit
      const untrimmed = own.filter(({ leader }) => bytesAfter(leader, 0) > 0)
      const largest = untrimmed.map(log => {
        let most = { holder: '', bytes: 0 }
        for (const hold of this.#holdsOf(log)) {
          const bytes = bytesAfter(log.leader, hold.position)
          if (bytes === 0) continue
          const key = `${log.leader.partition} ${hold.id} ${hold.position}`
          const since = before.get(key) ?? now
          this.#since.set(key, since)
          const isCostly = isOver || (log.leader.log.pinnedAfter?.(hold.position) ?? 0) > limit
          if (hold.revoke && isCostly && now - since >= STUCK_MS) this.#revoke(log, hold, bytes)
          else if (bytes > most.bytes) most = { holder: hold.holder, bytes }
        }
        return most
      })
      if (largest.reduce((sum, { bytes }) => sum + bytes, 0) > limit)
        over.set(table, largest.sort((a, b) => b.bytes - a.bytes)[0]!.holder)
    }
    return over
  }

  #holdsOf({ leader, durable }: LedLog): Hold[] {
    const { history, partition } = leader
    return [
      { id: 'file', holder: "a checkpoint or a rewrite of the leader's file", position: durable },
      { id: 'indexes', holder: 'a global index or a split', position: leader.delivered },
      ...history.holds().map(([id, position]) => {
        const holder = id === ARCHIVE ? 'the archive for point-in-time recovery' : 'a backup'
        return { id, holder, position, revoke: () => history.revoke(id) }
      }),
      ...this.#deps.followers.holds(partition).map(({ node, durable, revoke }) => {
        return { id: `node ${node}`, holder: `the replica on ${node}`, position: durable, revoke }
      }),
    ]
  }

  #revoke({ leader: { partition } }: LedLog, { holder, revoke }: Hold, bytes: number): void {
    revoke!()
    this.revoked += 1
    this.#deps.logger.warn({ partition, bytes }, `a log is at its size limit, and is no longer kept for ${holder}`)
  }
}

function bytesAfter({ log }: Leader, position: Position): number {
  return log.bytesAfter?.(position) ?? 0
}
