/** Starts splits and merges on demand, as the controller does by size and load. */

import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { WatchingCatalog } from '../../../scripts/harness/watching-catalog.ts'
import { systemClock } from '../../../server/base/clock.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { beginResharding, type Cuts } from '../../../server/cluster/controller/resharding/resharding.ts'
import type { Realm } from '../../../server/cluster/state/records.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { Metadata } from '../../../server/ports/metadata/metadata.ts'
import { TABLE } from '../crash/api.ts'
import { PARTITIONS } from './table.ts'

/** The desired number of equal partitions of the table or its index. */
type Shape = { of: 'table' | 'index'; count: number }

const REPLICAS = 3
const FORK_MS = 60_000
const HASHES = 2 ** 32
/**
 * A round splits and merges back, one step at a time. Splits fork once all nodes can. The table has a stream and cannot be
 * merged, so after its first split, each of its partitions is replaced by a single child.
 */
const ROUND: Shape[] = [
  { of: 'table', count: 2 * PARTITIONS },
  { of: 'index', count: 2 * PARTITIONS },
  { of: 'table', count: 2 * PARTITIONS },
  { of: 'index', count: PARTITIONS },
]
/** A look can fail during a fault, because etcd may be electing a leader. */
const PATIENCE = { limitMs: 120_000, pauseMs: 20 }

export class Resharder {
  readonly #catalog: WatchingCatalog
  #count = 0

  static async open(metadata: Metadata, realm: Realm): Promise<Resharder> {
    const ports = { metadata, leaders: { find: () => undefined }, clock: systemClock, random: systemRandom }
    const catalog = new WatchingCatalog(ports, realm, overNodes(metadata, REPLICAS, PARTITIONS))
    await catalog.start()
    return new Resharder(catalog)
  }

  private constructor(catalog: WatchingCatalog) {
    this.#catalog = catalog
  }

  close(): void {
    this.#catalog.stop()
  }

  /** Runs rounds until `isOver`, at least one. Returns the number of completed splits and merges. */
  async play(isOver: () => boolean): Promise<number> {
    const before = this.#count
    do await this.next()
    while (this.#count % ROUND.length > 0 || !isOver())
    return this.#count - before
  }

  /** Runs the next split or merge of the round. */
  next(): Promise<void> {
    return this.#take(ROUND[this.#count++ % ROUND.length]!)
  }

  async #take(shape: Shape): Promise<void> {
    let begun: string | undefined
    const begin = async () => {
      await this.#catalog.change(TABLE, (table, now) => {
        const next = beginResharding(table, cutsOf(table, shape), systemRandom.uuid, now)
        begun = next?.resharding?.id
        return next ?? table
      })
      return begun !== undefined
    }
    const hasEnded = async () => {
      const { resharding } = (await this.#catalog.latest(TABLE))!
      return resharding?.id !== begun
    }
    const what = `the change of the ${shape.of} to ${shape.count} partitions`
    await waitForSuccess(`${what} begins`, begin, PATIENCE)
    await waitForSuccess(`${what} ends`, hasEnded, PATIENCE)
  }
}

function cutsOf({ partitions, globalIndexes }: TableRecord, { of, count }: Shape): Cuts {
  const cuts = Array.from({ length: count - 1 }, (_, i) => ((i + 1) * HASHES) / count)
  const [index] = globalIndexes
  const own = of === 'table' ? { parents: partitions } : { parents: index!.partitions, index: index!.id }
  return { ...own, cuts, forkMs: count > own.parents.length ? FORK_MS : undefined }
}
