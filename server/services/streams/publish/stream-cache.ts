/** Caches the streams of the live and deleted tables of all accounts in a region. */

import type { Clock } from '../../../base/clock.ts'
import { type Realm, realmOf } from '../../../cluster/state/records.ts'
import { type StreamRecord, streamsOf } from '../../../cluster/state/tables/table-streams.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { DELETED_TABLES, TABLES } from '../../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'

export class StreamCache {
  readonly #metadata: Metadata
  readonly #clock: Clock
  readonly #tables: WatchedMap<TableRecord>[]

  constructor(metadata: Metadata, { region }: Pick<Realm, 'region'>, clock: Clock) {
    this.#metadata = metadata
    this.#tables = [TABLES, DELETED_TABLES].map(
      prefix =>
        new WatchedMap(prefix, entry => (realmOf(entry.key).region === region ? parseWithStream(entry) : undefined)),
    )
    this.#clock = clock
  }

  async start(): Promise<void> {
    for (const tables of this.#tables) await tables.start(this.#metadata)
  }

  stop(): void {
    for (const tables of this.#tables) tables.stop()
  }

  /** Returns the streams in no particular order. */
  list(): StreamRecord[] {
    const now = this.#clock.now()
    return this.#tables.flatMap(tables => [...tables.values()]).flatMap(record => streamsOf(record, now))
  }
}

/** Leaves out tables that never had a stream. */
function parseWithStream({ value }: MetadataEntry): TableRecord | undefined {
  const record = JSON.parse(value) as TableRecord
  return record.stream || record.pastStreams ? record : undefined
}
