/**
 * The pure policy that decides which members of a group are impaired, so that they lose their leaderships. It is known
 * as outlier ejection. The members are storage nodes or NATS servers.
 *
 * A member is *ailing* if a wait that it causes is too long, and an *outlier* if its peers are also much faster. An
 * outlier is *marked* when it has stood out for a moment. The mark stays until the member has been well for a while, and
 * that time doubles with each relapse, so a fault that comes and goes causes few moves.
 */
import { invariant } from '../invariant.ts'

/** An outlier's wait is this many times as long as the median wait of its peers. */
export const OUTLIER_FACTOR = 4
/**
 * A member is marked only after it has been an outlier for this long. When a fault of all members begins or ends, one
 * member is always the first or the last, but it stands out for a shorter time.
 */
export const CONFIRM_MS = 2000
/** A mark ends when the member has been well for this long. */
export const HOLD_MS = { first: 30_000, longest: 960_000 }
/** A new mark within this time after the end of the last one is a relapse. */
export const RELAPSE_MS = 600_000

/** What is remembered about a member. The times are monotonic. */
export type Case = {
  isMarked: boolean
  /**
   * The time for which the member must be well before its mark ends, for the current or last mark. It is 0 if there was
   * no mark.
   */
  holdMs: number
  /** The time since which the member has been an outlier. It is undefined if the member is none. */
  outlierSince?: number
  /** The time since which the member has been well. It is undefined while the member is marked and ailing. */
  wellSince?: number
}

export type Cases = ReadonlyMap<string, Case>

export type Examination = {
  ailing: ReadonlySet<string>
  outliers: ReadonlySet<string>
  /** The most members that may be marked at once. */
  room: number
  now: number
}

/** `waits` has all members, and 0 for those without a known wait. If most are slow, none is an outlier. */
export function outliersOf(waits: ReadonlyMap<string, number>, limitMs: number): string[] {
  const sorted = [...waits.values()].sort((a, b) => a - b)
  // An outlier lies above this value, which is therefore the upper median of its peers.
  const median = sorted[Math.floor((sorted.length - 1) / 2)]!
  return [...waits].flatMap(([name, ms]) => (ms >= limitMs && ms >= OUTLIER_FACTOR * median ? name : []))
}

/** The number of members that may be marked. They are never a majority. */
export function roomAmong(members: number): number {
  return Math.floor(members / 2)
}

/**
 * Returns the cases after an examination. The caller must repeat the examination about once a second while there are
 * cases.
 */
export function review(cases: Cases, { ailing, outliers, room, now }: Examination): Cases {
  const next = new Map<string, Case>()
  for (const name of [...new Set([...cases.keys(), ...outliers])].sort()) {
    const { isMarked, holdMs, outlierSince = now, wellSince = now } = cases.get(name) ?? { isMarked: false, holdMs: 0 }
    next.set(name, {
      isMarked,
      holdMs,
      ...(outliers.has(name) && { outlierSince }),
      ...(!(isMarked && ailing.has(name)) && { wellSince }),
    })
  }
  const claims = [...next].flatMap(([name, each]) => {
    const rank = claimOf(each, now)
    return rank === undefined ? [] : { name, rank }
  })
  const ranked = claims.sort((a, b) => a.rank - b.rank).map(({ name }) => name)
  const marked = new Set(ranked.slice(0, room))
  for (const [name, each] of next) {
    const { isMarked, holdMs, outlierSince, wellSince = now } = each
    const isForgotten = outlierSince === undefined && (holdMs === 0 || now - wellSince >= holdMs + RELAPSE_MS)
    if (marked.has(name) && !isMarked) next.set(name, { isMarked: true, holdMs: longerHold(holdMs), outlierSince })
    else if (!marked.has(name) && isForgotten) next.delete(name)
    else each.isMarked = marked.has(name)
  }
  invariant([...next.values()].filter(({ isMarked }) => isMarked).length <= room, 'the marks fit into their room')
  return next
}

/**
 * Returns the member's priority for a mark, or undefined if it should have none. Lower numbers come first, so a
 * recovering member gives up its mark when a sick member needs the room.
 */
function claimOf({ isMarked, holdMs, outlierSince, wellSince }: Case, now: number): number | undefined {
  if (!isMarked) return outlierSince !== undefined && now - outlierSince >= CONFIRM_MS ? 1 : undefined
  if (wellSince === undefined) return 0
  return now - wellSince < holdMs ? 2 : undefined
}

function longerHold(holdMs: number): number {
  return Math.min(HOLD_MS.longest, 2 * holdMs || HOLD_MS.first)
}
