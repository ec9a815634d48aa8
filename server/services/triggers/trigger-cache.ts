/** A watched cache of the trigger records of all accounts in a region. */

import { type Realm, realmOf } from '../../cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import { TRIGGERS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { TriggerRecord } from './records.ts'

export type CachedTrigger = { record: TriggerRecord; account: string; key: string; version: number }

export class TriggerCache {
  readonly #metadata: Metadata
  readonly #region: string
  readonly #triggers: WatchedMap<CachedTrigger>
  readonly #listeners = new Set<(ids: string[]) => void>()

  constructor(metadata: Metadata, { region }: Pick<Realm, 'region'>) {
    this.#metadata = metadata
    this.#region = region
    this.#triggers = new WatchedMap(TRIGGERS, ({ key, value, version }) => {
      const realm = realmOf(key)
      return realm.region === region ? { record: JSON.parse(value), account: realm.account, key, version } : undefined
    })
  }

  async start(): Promise<void> {
    await this.#triggers.start(this.#metadata, changes => {
      const ids = changes.flatMap(({ value, previous }) => (value ?? previous)?.record.id ?? [])
      for (const listener of this.#listeners) listener(ids)
    })
  }

  stop(): void {
    this.#triggers.stop()
  }

  /** Returns the triggers ordered by account and id. */
  list(): CachedTrigger[] {
    return [...this.#triggers.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  find(id: string, account = DEFAULT_ACCOUNT): CachedTrigger | undefined {
    return this.#triggers.get(`${account}/${this.#region}/${id}`)
  }

  /** Calls `listener` with the ids of added, changed and removed triggers. */
  listen(listener: (ids: string[]) => void): void {
    this.#listeners.add(listener)
  }
}
