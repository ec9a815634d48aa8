/** Refuses new tables and records while their store is full. The writes of items are refused by their leaders. */

import { recent } from '../../base/async/recent.ts'
import { withTimeout } from '../../base/async/timeout.ts'
import type { Clock } from '../../base/clock.ts'
import { fullNodes, readShortages, SHARES } from '../../cluster/state/health/shortages.ts'
import { dynamo } from '../../data/model/errors.ts'
import { liveShare } from '../../ports/etcd/space.ts'
import { NODES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

const NEW_TABLES = new Set(['CreateTable', 'ImportTable', 'RestoreTableFromBackup', 'RestoreTableToPointInTime'])
/** UpdateTable is not among these, because it must be able to end a table's deletion protection. */
const NEW_RECORDS = new Set([
  ...NEW_TABLES,
  ...['CreateBackup', 'ExportTableToPointInTime', 'StartBulkPutItems', 'CreateEventSourceMapping'],
  ...['StartBulkRevertItems', 'TagResource', 'RegisterScalableTarget', 'PutScalingPolicy'],
])
const CACHE_MS = 1000
const TIMEOUT_MS = 500

const ETCD_FULL = 'etcd is full, so nothing can be created. Delete tables or backups, or raise the quota of etcd.'
const DISKS_FULL = 'The storage disks are full, so no table can be created. Delete items or tables, or enlarge them.'

export class SpaceAdmission {
  readonly #isEtcdFull: () => Promise<boolean | undefined>
  readonly #areDisksFull: () => Promise<boolean | undefined>

  constructor(metadata: Metadata, clock: Clock) {
    this.#isEtcdFull = cached(clock, async () => {
      const space = await metadata.space?.()
      // With its alarm raised, etcd refuses the request itself, and that error has another remedy.
      return space && !space.isFull && liveShare(space) >= SHARES.full
    })
    this.#areDisksFull = cached(clock, async () => {
      const { size } = fullNodes(await readShortages(metadata))
      return size > 0 && 2 * size > (await metadata.list(NODES)).length
    })
  }

  /** Returns undefined for an operation that adds no records. Errors: LimitExceededException. */
  admit(operation: string): Promise<void> | undefined {
    return NEW_RECORDS.has(operation) ? this.#admit(operation) : undefined
  }

  async #admit(operation: string): Promise<void> {
    if (await this.#isEtcdFull()) throw dynamo('LimitExceededException', ETCD_FULL)
    if (NEW_TABLES.has(operation) && (await this.#areDisksFull())) throw dynamo('LimitExceededException', DISKS_FULL)
  }
}

/** A read that fails or is slow yields the last result. The request then meets the outage itself, and reports it. */
function cached<T>(clock: Clock, read: () => Promise<T>): () => Promise<T | undefined> {
  let last: T | undefined
  return recent(clock, CACHE_MS, () => {
    const reading = read().then(result => (last = result))
    return withTimeout(clock, TIMEOUT_MS, reading).catch(() => last)
  })
}
