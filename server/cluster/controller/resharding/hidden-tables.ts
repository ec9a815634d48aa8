/** Gives the task that splits partitions the hidden table of client tokens, which is in no account's catalog. */
import type { TableRecord } from '../../../data/model/table.ts'
import { SYSTEM_TABLES } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'
import { isTokensKey } from '../../state/records.ts'
import type { Placement } from '../../state/tables/placement.ts'
import { tableChanges } from '../../state/tables/table-changes.ts'

type Deps = { metadata: Metadata; placement: Placement }

export class HiddenTables {
  readonly #deps: Deps
  readonly #tables = new WatchedMap(SYSTEM_TABLES, ({ key, version, value }) =>
    isTokensKey(key) ? { at: { key, version }, record: JSON.parse(value) as TableRecord } : undefined,
  )

  constructor(deps: Deps) {
    this.#deps = deps
  }

  async start(): Promise<void> {
    await this.#tables.start(this.#deps.metadata)
  }

  stop(): void {
    this.#tables.stop()
    this.#tables.clear()
  }

  records(): TableRecord[] {
    return Array.from(this.#tables.values(), ({ record }) => record)
  }

  /** Replaces one of `records`, and returns false if it has changed meanwhile. Errors: MetadataUnavailable. */
  async replace(before: TableRecord, next: TableRecord): Promise<boolean> {
    const { metadata, placement } = this.#deps
    const at = [...this.#tables.values()].find(({ record }) => record === before)?.at
    return at !== undefined && metadata.commit(await tableChanges(metadata, placement, at, next, before))
  }
}
