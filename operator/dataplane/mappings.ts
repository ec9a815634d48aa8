/** Reads event source mappings and their streams from the metadata. */

import type { Clock } from '../../server/base/clock.ts'
import type { Realm } from '../../server/cluster/state/records.ts'
import { qualifiedName } from '../../server/data/model/account.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { StreamCache } from '../../server/services/streams/publish/stream-cache.ts'
import { shardsOf } from '../../server/services/streams/shards.ts'
import { type Progress, readProgress } from '../../server/services/triggers/progress.ts'
import type { TriggerRecord } from '../../server/services/triggers/records.ts'
import { targetKey } from '../../server/services/triggers/targets.ts'
import { TriggerCache } from '../../server/services/triggers/trigger-cache.ts'

export class Mappings {
  readonly #metadata: Metadata
  readonly #triggers: TriggerCache
  readonly #streams: StreamCache

  constructor(metadata: Metadata, realm: Pick<Realm, 'region'>, clock: Clock) {
    this.#metadata = metadata
    this.#triggers = new TriggerCache(metadata, realm)
    this.#streams = new StreamCache(metadata, realm, clock)
  }

  /** `changed` receives the IDs of added, changed and deleted mappings. */
  async start(changed: (ids: string[]) => void): Promise<void> {
    this.#triggers.listen(changed)
    await this.#streams.start()
    await this.#triggers.start()
  }

  stop(): void {
    this.#triggers.stop()
    this.#streams.stop()
  }

  find(id: string, account: string): TriggerRecord | undefined {
    return this.#triggers.find(id, account)?.record
  }

  /** Returns the accounts that have an enabled mapping. */
  accountsDelivering(): Set<string> {
    return new Set(this.#triggers.list().flatMap(({ account, record }) => (record.enabled ? account : [])))
  }

  /** Finds the mapping of a function on a stream. */
  of(
    { table, label, functionName }: Pick<TriggerRecord, 'table' | 'label' | 'functionName'>,
    account: string,
  ): TriggerRecord | undefined {
    const target = targetKey(functionName)
    return this.#triggers
      .list()
      .filter(trigger => trigger.account === account)
      .map(({ record }) => record)
      .find(other => other.table === table && other.label === label && targetKey(other.functionName) === target)
  }

  /** Errors: MetadataUnavailable. */
  progress(id: string): Promise<Progress> {
    return readProgress(this.#metadata, id)
  }

  /** Whether the stream is closed and fully delivered, or has expired. Errors: MetadataUnavailable. */
  async isDelivered({ id, table, label }: TriggerRecord, account: string): Promise<boolean> {
    const name = qualifiedName({ name: table, account })
    const stream = this.#streams.list().find(stream => qualifiedName(stream.table) === name && stream.label === label)
    if (!stream) return true
    const { ended } = await this.progress(id)
    return shardsOf(stream).every(shard => ended.has(shard.id))
  }
}
