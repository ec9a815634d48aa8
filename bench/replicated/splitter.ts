/** Starts a split on demand, with the commit that the controller makes when a partition has grown too large. */

import { clusterMetadata } from '../../scripts/harness/cluster-metadata.ts'
import { WatchingCatalog } from '../../scripts/harness/watching-catalog.ts'
import { systemClock } from '../../server/base/clock.ts'
import { systemRandom } from '../../server/base/random.ts'
import { beginResharding } from '../../server/cluster/controller/resharding/resharding.ts'
import { overNodes } from '../../server/cluster/state/tables/placement.ts'
import { DEFAULT_ACCOUNT } from '../../server/data/model/account.ts'
import type { EtcdMetadata } from '../../server/ports/metadata/etcd/etcd.ts'
import { TABLE } from '../disk/dataset.ts'

const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }
const REPLICAS = 3
const FORK_MS = 600_000

export class Splitter {
  readonly #metadata: EtcdMetadata
  readonly #catalog: WatchingCatalog

  static async open(endpoints: string[]): Promise<Splitter> {
    const metadata = clusterMetadata(endpoints)
    const ports = { metadata, leaders: { find: () => undefined }, clock: systemClock, random: systemRandom }
    const catalog = new WatchingCatalog(ports, REALM, overNodes(metadata, REPLICAS, 1))
    await catalog.start()
    return new Splitter(metadata, catalog)
  }

  private constructor(metadata: EtcdMetadata, catalog: WatchingCatalog) {
    this.#metadata = metadata
    this.#catalog = catalog
  }

  /** Splits the first partition in three, as the default size limit does. The result tells whether that has finished. */
  async begin(): Promise<() => Promise<boolean>> {
    await this.#catalog.change(TABLE, (table, now) => {
      const parent = table.partitions[0]!
      const cuts = [1, 2].map(third => parent.from + Math.floor(((parent.to - parent.from) * third) / 3))
      const begun = beginResharding(table, { parents: [parent], cuts, forkMs: FORK_MS }, systemRandom.uuid, now)
      if (!begun) throw new Error('the split cannot begin, because the table is changing')
      return begun
    })
    return async () => (await this.#catalog.latest(TABLE))!.resharding === undefined
  }

  async close(): Promise<void> {
    this.#catalog.stop()
    await this.#metadata.close()
  }
}
