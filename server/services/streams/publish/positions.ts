/**
 * Saves how far each shard is published. The saved position is used only when the bus has no message of the shard, to
 * tell expired changes from unpublished ones, so it may lag.
 */

import type { Clock } from '../../../base/clock.ts'
import { Checkpoints } from '../../../cluster/consumers/checkpoints.ts'
import { PUBLISHING } from '../../../ports/metadata/keys.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../../ports/metadata/watched-map.ts'

const INTERVAL_MS = 30_000

export class Positions extends WatchedMap<bigint> {
  readonly #metadata: Metadata
  readonly #clock: Clock
  readonly #checkpoints: Checkpoints
  #savedAt: number

  constructor(metadata: Metadata, clock: Clock) {
    super(PUBLISHING, ({ value }) => BigInt((JSON.parse(value) as { from: string }).from))
    this.#metadata = metadata
    this.#clock = clock
    this.#checkpoints = new Checkpoints(metadata, clock)
    this.#savedAt = clock.monotonic()
  }

  get isDue(): boolean {
    return this.#clock.monotonic() >= this.#savedAt + INTERVAL_MS
  }

  /** Returns a sequence number before which all changes of the shard were published. */
  of(shard: string): bigint {
    return this.get(shard) ?? 0n
  }

  /** Saves the changed positions. Errors: MetadataUnavailable. */
  async save(shards: Map<string, bigint>): Promise<void> {
    this.#savedAt = this.#clock.monotonic()
    const moved = [...shards].filter(([shard, from]) => from !== this.of(shard))
    const puts = moved.map(([shard, from]) => ({ key: PUBLISHING + shard, value: `{"from":"${from}"}` }))
    await Promise.all(puts.map(put => this.#checkpoints.save(undefined, put)))
  }

  /** Deletes the positions of shards that no longer exist. Errors: MetadataUnavailable. */
  async forgetAllBut(shards: Set<string>): Promise<void> {
    const deletes = [...this.keys()].filter(shard => !shards.has(shard)).map(shard => PUBLISHING + shard)
    if (deletes.length > 0) await this.#metadata.commit({ guards: [], deletes })
  }
}
