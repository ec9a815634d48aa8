/** Finds the sizes of tables. One report from each node shows which partitions have changed, and only those are asked. */

import type { Clock } from '../../base/clock.ts'
import type { Leaders } from '../../cluster/state/leaders.ts'
import { listNodes } from '../../cluster/state/records.ts'
import { askForReports, type Reporters } from '../../cluster/state/reports/replica-reports.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { Position } from '../../ports/log/log.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

export type TableSizesDeps = {
  metadata: Pick<Metadata, 'list'>
  leaders: Pick<Leaders, 'find'>
  reporters: Reporters | undefined
  clock: Clock
}

/** Returns the bytes of a table's items and indexes. A partition whose leader cannot be reached counts as empty. */
export type SizeOf = (table: TableRecord) => Promise<number>

export class TableSizes {
  readonly #deps: TableSizesDeps
  /** The size of each partition, and its leader's position shortly before that was read. */
  readonly #known = new Map<string, { applied: Position; bytes: number }>()

  constructor(deps: TableSizesDeps) {
    this.#deps = deps
  }

  /** Begins a sample. Errors: MetadataUnavailable. */
  async sample(): Promise<SizeOf> {
    const positions = await this.#positions()
    for (const [id, { applied }] of this.#known) if (positions.get(id) !== applied) this.#known.delete(id)
    return async table => {
      const partitions = [table, ...table.globalIndexes].flatMap(({ partitions }) => partitions)
      const sizes = await Promise.all(partitions.map(({ id }) => this.#sizeOf(id, positions.get(id))))
      return sizes.reduce((sum, bytes) => sum + bytes, 0)
    }
  }

  async #positions(): Promise<Map<string, Position>> {
    const { metadata, reporters, clock } = this.#deps
    const positions = new Map<string, Position>()
    if (!reporters) return positions
    const nodes = await listNodes(metadata)
    for (const replicas of (await askForReports(reporters, nodes, clock)).values())
      for (const { partition, state, applied } of replicas.values())
        if (state === 'leading') positions.set(partition, Math.max(applied, positions.get(partition) ?? 0))
    return positions
  }

  async #sizeOf(partition: string, applied: Position | undefined): Promise<number> {
    const known = this.#known.get(partition)
    if (known) return known.bytes
    const ask = async () => this.#deps.leaders.find(partition)?.statistics()
    const statistics = await ask().catch(() => undefined)
    if (!statistics) return 0
    const bytes = Object.values(statistics.local).reduce((sum, rows) => sum + rows.bytes, statistics.bytes)
    if (applied !== undefined) this.#known.set(partition, { applied, bytes })
    return bytes
  }
}
