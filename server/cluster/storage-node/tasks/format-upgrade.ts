/**
 * Raises the format (engine/store/format.ts) of the partitions led here once every live node can read it. Until then, nodes
 * of different versions share their logs. API servers announce no format, so one that they decode also needs a rule
 * (../../state/protocol.ts).
 *
 * INV-V1  A partition's format is raised only when the nodes of all its replicas are live, and every live process that
 * decodes entries can read it. A node that is downgraded afterwards stops its replica and does not rebuild it.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { HostedPartition } from '../hosting/hosted-partition.ts'

const INTERVAL_MS = 3000

export type FormatUpgradeDeps = {
  clock: Clock
  logger: Logger
  /** Returns all partitions of this node. */
  hosted(): Iterable<HostedPartition>
  /** Returns the newest format that each live node reads. */
  formats(): ReadonlyMap<string, number>
}

export class FormatUpgrade extends Periodic {
  readonly #deps: FormatUpgradeDeps

  constructor(deps: FormatUpgradeDeps) {
    super(deps.clock, INTERVAL_MS, () => this.#upgradeAll())
    this.#deps = deps
  }

  override start(): void {
    super.start()
    this.runAfter(0)
  }

  /** Returns the newest format that a partition on the nodes `holders` may use, or undefined while one of them is down. */
  #agreed(holders: string[]): number | undefined {
    const formats = this.#deps.formats()
    if (!holders.every(node => formats.has(node))) return undefined
    return Math.min(...formats.values())
  }

  async #upgradeAll(): Promise<void> {
    const newest = this.#agreed([])!
    for (const hosted of this.#deps.hosted()) {
      const { id: partition, leader } = hosted
      try {
        if (!leader || leader.format >= newest) continue
        // Nodes come and go while the entries of many partitions are logged.
        const format = this.#agreed(hosted.holders)
        if (!format || leader.format >= format) continue
        await leader.raiseFormat(format)
        this.#deps.logger.info(
          { partition, format },
          'all nodes read the later format; downgrades are no longer possible',
        )
      } catch (error) {
        // The next round or the next leader tries again.
        this.#deps.logger.warn({ err: error, partition }, 'raising the format failed; retrying')
      }
    }
  }
}
