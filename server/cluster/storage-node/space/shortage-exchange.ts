/** Publishes this process's shortages, and finds the tables that the full disks of all nodes keep from growing. */
import type { TableRecord } from '../../../data/model/table.ts'
import { PARTITIONS, SHORTAGES, SYSTEM_TABLES } from '../../../ports/metadata/keys.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import { fullNodes, type ShortageRecord, tablesOn } from '../../state/health/shortages.ts'
import { parsePartition } from '../../state/records.ts'
import type { HostedDeps } from '../opening/deps.ts'

type ExchangeDeps = Pick<HostedDeps, 'node' | 'childNumber' | 'metadata' | 'leaseKeeper'>

export class ShortageExchange {
  readonly #deps: ExchangeDeps
  readonly #name: string
  readonly #records = new WatchedMap<ShortageRecord>(SHORTAGES)
  /** These two are watched only from the first shortage on. */
  readonly #partitions = new WatchedMap(PARTITIONS, ({ value }) => ({ ...parsePartition(value), schema: undefined }))
  readonly #systemTables = new WatchedMap(SYSTEM_TABLES, ({ value }) => (JSON.parse(value) as TableRecord).id)
  #watches: 'nothing' | 'records' | 'all' = 'nothing'
  #isStopped = false

  constructor(deps: ExchangeDeps) {
    this.#deps = deps
    this.#name = `${deps.node}/${deps.childNumber ?? 0}`
  }

  /** Writes the record if the metadata has another one. Errors: MetadataUnavailable, LeaseLost. */
  async publish(record: ShortageRecord): Promise<void> {
    const { metadata, leaseKeeper, node } = this.#deps
    if (this.#watches === 'nothing') {
      await this.#records.start(metadata)
      this.#watches = 'records'
    }
    const value = JSON.stringify(record)
    const empty = JSON.stringify({ node })
    if (this.#watches !== 'all' && (value !== empty || this.#records.size > 0) && !this.#isStopped) {
      await Promise.all([this.#partitions.start(metadata), this.#systemTables.start(metadata)])
      this.#watches = 'all'
    }
    const [key, { lease }] = [SHORTAGES + this.#name, leaseKeeper]
    if (!lease || this.#isStopped || value === JSON.stringify(this.#records.get(this.#name) ?? { node })) return
    await metadata.commit({ guards: [], ...(value === empty ? { deletes: [key] } : { puts: [{ key, value, lease }] }) })
  }

  /** Returns the IDs of the tables whose disks have reached a level. `own` is newer than this node's records. */
  tablesAt(level: 'full' | 'exhausted', own: ShortageRecord): Set<string> {
    const others = [...this.#records.values()].filter(({ node }) => node !== own.node)
    return tablesOn(fullNodes([own, ...others], level), this.#partitions.values())
  }

  /** Whether the table holds the client tokens of transactions. */
  isSystem(tableId: string): boolean {
    return [...this.#systemTables.values()].includes(tableId)
  }

  stop(): void {
    this.#isStopped = true
    for (const map of [this.#records, this.#partitions, this.#systemTables]) map.stop()
  }
}
