/**
 * Estimates how long a read on the thread pool has waited for a device. Its duration does not show that, because a busy
 * event loop delays every read. Without this estimate, a single uncached page would keep a cached file cold.
 */
import { PAGE_SIZE } from '../../layout/keyed-rows.ts'
import { SLOW_MS } from '../slow-reads.ts'

/** The process's reads from devices are counted at most this often. */
const CHECK_MS = 5
/** This is the usual latency of a network disk. A busy event loop hides the real one. */
const USUAL_MS = 1

/** `idle` is the total time for which the event loop has waited. */
type Moment = { now: number; idle: number }

export class DeviceWaits {
  readonly begin: () => Moment
  readonly #deviceBytes: () => number
  #checkedAt = 0
  #bytes = 0
  /** The pages that the device delivered before the last check, less those that reads have claimed. */
  #unclaimed = 0

  constructor(moment = currentMoment, deviceBytes = () => process.resourceUsage().fsRead * 512) {
    this.begin = moment
    this.#deviceBytes = deviceBytes
  }

  /** Returns the wait of a read that began at `start`, or 0. Only as many pages count as the device has delivered. */
  end(start: Moment, pages: number): number {
    const { now, idle } = this.begin()
    if (now - start.now < SLOW_MS) return 0
    if (now > this.#checkedAt + CHECK_MS) {
      const bytes = this.#deviceBytes()
      this.#unclaimed = (bytes - this.#bytes) / PAGE_SIZE
      this.#checkedAt = now
      this.#bytes = bytes
    }
    if (this.#unclaimed <= 0) return 0
    this.#unclaimed -= pages
    return Math.max(USUAL_MS, idle - start.idle)
  }
}

function currentMoment(): Moment {
  return { now: performance.now(), idle: performance.nodeTiming.idleTime }
}
