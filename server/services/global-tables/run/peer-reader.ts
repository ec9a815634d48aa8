/** What the pulls and the comparisons of one peer share: they name it, merge its answers, and repeat failed calls. */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import type { Signal } from '../../../base/async/signal.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import { type Peer, regionFenceOf } from '../../../data/model/replication-group.ts'
import type { GlobalTable } from '../../../data/model/table.ts'
import type { Version } from '../../../engine/partition/versions.ts'
import type { PeerCounters } from '../metrics.ts'
import { type Answer, addressOf, malformed } from '../peer-client.ts'
import { versionsOf } from '../wire-versions.ts'
import type { RunDeps } from './deps.ts'
import { mergeVersions } from './merge.ts'

export class PeerReader {
  readonly peer: Peer
  readonly counters: PeerCounters = { writes: 0, writeUnits: 0, repairs: 0 }
  /** The last error of each loop that is failing. */
  readonly errors = new Map<unknown, Error>()
  readonly #deps: RunDeps

  constructor(deps: RunDeps, peer: Peer) {
    this.#deps = deps
    this.peer = peer
  }

  /** The epoch lets the peer find out that it is too old to answer (INV-W7). */
  async address(table: GlobalTable) {
    const address = addressOf(table, this.peer)
    return { ...address, epoch: await this.#deps.epochs.known(address.from, address.to) }
  }

  /**
   * `table` is the record from before the versions were requested, at `sentAt`. So a partition refuses them if a member
   * has departed since (INV-W3), or if they are old enough to have outlived a tombstone (INV-W6).
   */
  async merge(table: GlobalTable, page: Answer<'Pull' | 'Compare'>, sentAt: number, isRepair: boolean): Promise<void> {
    const { key } = await unlockedSchemaOf(table, this.#deps.encryption)
    let versions: Version[]
    try {
      versions = versionsOf(key, page)
    } catch (error) {
      throw malformed(this.peer.region, error as Error)
    }
    const notAfter = sentAt + this.#deps.timing.windowMs
    const request = { replica: regionFenceOf(table.group), versions, notAfter, isRepair }
    const { merged, units } = await mergeVersions(this.#deps, table, request)
    this.counters.writes += merged
    if (isRepair) this.counters.repairs += merged
    // Like a restore, the first copy consumes no capacity.
    if (merged === 0 || table.filling) return
    this.counters.writeUnits += Object.values(units.indexes).reduce((sum, each) => sum + each, units.table)
    this.#deps.call().meter.consumedWrite(table, units)
  }

  /** Repeats `work` until it succeeds. Returns undefined after an abort. `loop` is the key in `errors`. */
  async untilDone<T>(loop: unknown, signal: Signal, work: () => Promise<T>): Promise<T | undefined> {
    const { clock, timing } = this.#deps
    const pauseMs = (attempts: number) => Math.min(timing.pullMs * 2 ** attempts, timing.waitMs)
    const onError = (error: Error) => void this.errors.set(loop, error)
    const result = await retryUntilAborted(clock, { pauseMs, signal, onError }, work)
    this.errors.delete(loop)
    return result
  }
}
