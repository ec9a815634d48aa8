/**
 * The wall clock of a process in a cluster. It shows the machine's clock while that is within a second of the median of
 * the cluster's clocks. Otherwise it shows the median, so one wrong clock neither dates nor deletes anything.
 *
 * All clocks are kept as offsets from this process's monotonic clock. A jump of the machine's clock therefore has no
 * effect before the next comparison (cluster/rpc/clock-exchange.ts), and the time continues while no peer answers.
 *
 * The time also continues while the clocks are tied, as when one of three machines is away and another is wrong. A
 * process that starts then takes that time over from its peers, so it lives on for as long as any process runs.
 *
 * INV-C1  Data expires only by a time that most clocks have passed. Without such a time, nothing expires.
 */
import type { Clock } from '../../../base/clock.ts'

/**
 * One process's wall clock is `offset` ahead of the monotonic clock of the process that holds the reading, give or take
 * `errorMs`. If that process has a time on which several machines have agreed, it is `correctionMs` ahead of its wall clock.
 */
export type ClockReading = {
  name: string
  machine: string
  isNode: boolean
  offset: number
  errorMs: number
  correctionMs?: number
}

/** Processes on one `machine` share their clock. `isNode` marks a process of a storage node. */
export type ClockOwner = Pick<ClockReading, 'name' | 'machine' | 'isNode'>

/** The machine's clock is `aheadMs` ahead of the majority, or of the clock of `rival` if there is no majority. */
export type ClockFault = { aheadMs: number; rival?: string }

export const TOLERANCE_MS = 1000
/** If the two middle clocks of an even number differ by more than this, neither has a majority. */
const TIE_MS = 60_000

export class ClusterClock implements Clock {
  readonly after: Clock['after']
  readonly soon: Clock['soon']
  readonly monotonic: Clock['monotonic']
  readonly busyMs: Clock['busyMs']
  readonly cpuMs: Clock['cpuMs']
  readonly local: Clock
  readonly #owner: ClockOwner
  /** The offset of the median. It is undefined before the first comparison. */
  #offset: number | undefined
  #isConfirmed = false
  #isReliable = false
  /** Whether several machines have confirmed the time. The word of one machine does not settle a later tie. */
  #isAgreed = false
  #rival: ClockReading | undefined

  constructor(local: Clock, owner: ClockOwner) {
    this.after = local.after.bind(local)
    this.soon = local.soon.bind(local)
    this.monotonic = local.monotonic.bind(local)
    this.busyMs = local.busyMs?.bind(local)
    this.cpuMs = local.cpuMs?.bind(local)
    this.local = local
    this.#owner = owner
  }

  readonly now = (): number => {
    const own = this.local.now()
    if (this.#offset === undefined) return own
    const median = this.monotonic() + this.#offset
    return Math.abs(own - median) <= TOLERANCE_MS ? own : Math.floor(median)
  }

  readonly passed = (): number =>
    this.#isConfirmed ? Math.min(this.now(), Math.ceil(this.monotonic() + this.#offset!)) : 0

  get isReliable(): boolean {
    return this.#isReliable
  }

  /** The machine's own clock. */
  get reading(): ClockReading {
    const offset = this.local.now() - this.monotonic()
    return { ...this.#owner, offset, errorMs: 0, correctionMs: this.#isAgreed ? this.#offset! - offset : undefined }
  }

  get fault(): ClockFault | undefined {
    const { offset } = this.reading
    const aheadMs = offset - (this.#rival?.offset ?? this.#offset ?? offset)
    return Math.abs(aheadMs) > TOLERANCE_MS ? { aheadMs, rival: this.#rival?.name } : undefined
  }

  /**
   * Follows the median of this clock and the `others`. It is confirmed only if the clocks of half of the cluster's
   * storage `nodes` take part. With fewer, the clock continues from the last confirmed time.
   */
  compare(others: ClockReading[], nodes: number): void {
    const own = this.reading
    const readings = [own, ...others]
    // A slow answer must not move a correct clock, so each reading counts as close to this clock as its error allows.
    const offsetOf = ({ offset, errorMs }: Pick<ClockReading, 'offset' | 'errorMs'>) =>
      Math.min(Math.max(own.offset, offset - errorMs), offset + errorMs)
    if (!this.#isAgreed) {
      const corrected = others.flatMap(({ offset, errorMs, correctionMs }) =>
        correctionMs === undefined ? [] : offsetOf({ offset: offset + correctionMs, errorMs }),
      )
      const inherited = medianOf(corrected)
      this.#offset = inherited ?? this.#offset
      this.#isAgreed = inherited !== undefined
      this.#isReliable ||= this.#isAgreed
    }
    const machines = [...Map.groupBy(readings, ({ machine }) => machine).values()]
    const median = medianOf(machines.flatMap(processes => medianOf(processes.map(offsetOf)) ?? []))
    const heard = readings.filter(({ isNode }) => isNode).length
    // Half of the nodes can share one machine, which alone must not overrule the time that the absent ones have known.
    const isOneVoice = machines.length === 1 && heard < nodes && Math.abs(median! - this.#offset!) > TIE_MS
    const hasQuorum = 2 * heard >= nodes
    if (this.#isReliable && (!hasQuorum || isOneVoice)) return
    // An API server that finds no agreed time during a tie takes the latest clock, because data with too early a date
    // would expire too early.
    const fallback = own.isNode || this.#isAgreed ? this.#offset : Math.max(...readings.map(offsetOf))
    this.#offset = median ?? fallback
    this.#isConfirmed = hasQuorum && median !== undefined
    this.#isAgreed ||= this.#isConfirmed && machines.length > 1
    this.#isReliable = this.#isConfirmed || this.#isAgreed
    const distanceOf = ({ offset }: ClockReading) => Math.abs(offset - own.offset)
    this.#rival = median === undefined ? readings.sort((a, b) => distanceOf(b) - distanceOf(a))[0] : undefined
  }
}

/** Returns the median. Of two middle values it takes the earlier one, or returns undefined if they are far apart. */
function medianOf(offsets: number[]): number | undefined {
  const sorted = offsets.toSorted((a, b) => a - b)
  const [lower, upper] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]]
  return lower !== undefined && upper! - lower <= TIE_MS ? lower : undefined
}
