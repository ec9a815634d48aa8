/** A link's part in the protocol of `epochs.ts`. */
import type { Synchronized } from '../../../cluster/state/regions.ts'
import { outdatedOf, withOutdated } from '../../../data/model/replication-group.ts'
import { isTooOld } from '../epochs.ts'
import type { RunDeps } from './deps.ts'

/** With the default window, an epoch lasts two minutes. */
const EPOCHS_PER_WINDOW = 5

export class EpochKeeper {
  /** What the peer has received, and cannot lose unnoticed. Only this may justify the removal of tombstones. */
  confirmed: Synchronized | undefined
  readonly #deps: RunDeps
  readonly #self: string
  readonly #peer: string
  /** The next report to be confirmed, and the peer's epoch when it made it. */
  #pending: { report: Synchronized; epoch: number } | undefined
  #advancedAt: number

  constructor(deps: RunDeps, peer: string) {
    this.#deps = deps
    this.#self = deps.table().group.self
    this.#peer = peer
    this.#advancedAt = deps.clock.monotonic()
  }

  read(): Promise<number> {
    return this.#deps.epochs.read(this.#self, this.#peer)
  }

  /** Records whether this region is too old for the peer, and otherwise takes the next step when it is due. */
  async follow(peerEpoch: number): Promise<void> {
    const { epochs, table, change, clock, timing } = this.#deps
    const isOld = await epochs.isTooOld(this.#self, this.#peer, peerEpoch)
    // The finding is withdrawn if the peer has been restored to the same time.
    if (isOld !== (table().group.outdated?.[this.#peer]?.kind === 'too-old')) {
      const outdated = isOld ? ({ kind: 'too-old' } as const) : undefined
      await change(current => ({ ...current, group: withOutdated(current.group, this.#peer, outdated) }))
    }
    const isDue = clock.monotonic() - this.#advancedAt >= timing.windowMs / EPOCHS_PER_WINDOW
    if (!isDue || isOld || outdatedOf(table())) return
    if (await epochs.advance(this.#self, this.#peer, peerEpoch)) this.#advancedAt = clock.monotonic()
  }

  /**
   * A copy of the peer from before a report has at most the epoch that came with the report. The report is confirmed
   * when such a copy would be too old. If a younger copy has taken the peer's place by then, it reports an earlier time
   * or none, and that counts instead.
   */
  observe(report: Synchronized | undefined, epoch: number, peerEpoch: number): void {
    if (report === undefined) {
      this.confirmed = undefined
      this.#pending = undefined
      return
    }
    if (this.#pending) {
      if (!isTooOld(this.#pending.epoch, epoch)) return
      this.confirmed = report.at < this.#pending.report.at ? report : this.#pending.report
    }
    this.#pending = { report, epoch: peerEpoch }
  }
}
