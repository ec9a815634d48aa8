/** Reads and changes one account's trigger records on behalf of requests. Runners act on the records. */

import { poll } from '../../base/async/retry.ts'
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { Realm } from '../../cluster/state/records.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { changeName, claimName, type Existing } from './claims.ts'
import { type Progress, readProgress } from './progress.ts'
import { type TriggerRecord, triggerKey } from './records.ts'
import type { TriggerCache } from './trigger-cache.ts'

export type NewTrigger = Pick<
  TriggerRecord,
  'table' | 'label' | 'functionName' | 'enabled' | 'settings' | 'notBefore' | 'tags'
>

/** Returns the new record, or throws to refuse the change. It runs again after a conflict. */
export type TriggerChange = (current: TriggerRecord) => TriggerRecord

export interface Triggers {
  /** Returns the triggers ordered by id, including those being deleted. */
  list(): TriggerRecord[]
  find(id: string): TriggerRecord | undefined
  /** Works like `find`, but bypasses the cache, which may not have another server's change yet. */
  read(id: string): Promise<TriggerRecord | undefined>
  create(trigger: NewTrigger): Promise<TriggerRecord | Existing>
  /** Returns undefined if the trigger does not exist. Errors: those of `change`. */
  change(id: string, change: TriggerChange): Promise<TriggerRecord | Existing | undefined>
  progress(id: string): Promise<Progress>
}

export type TriggerDeps = { metadata: Metadata; known: TriggerCache; realm: Realm; clock: Clock; random: Random }

const CACHE_WAIT_MS = 1000

export class ClusterTriggers implements Triggers {
  readonly #deps: TriggerDeps

  constructor(deps: TriggerDeps) {
    this.#deps = deps
  }

  list(): TriggerRecord[] {
    const { known, realm } = this.#deps
    return known.list().flatMap(({ account, record }) => (account === realm.account ? record : []))
  }

  find(id: string): TriggerRecord | undefined {
    return this.#deps.known.find(id, this.#deps.realm.account)?.record
  }

  async read(id: string): Promise<TriggerRecord | undefined> {
    const entry = await this.#deps.metadata.get(triggerKey(this.#deps.realm, id))
    return entry && (JSON.parse(entry.value) as TriggerRecord)
  }

  async create(trigger: NewTrigger): Promise<TriggerRecord | Existing> {
    const { metadata, realm, random, clock } = this.#deps
    const record: TriggerRecord = { id: random.uuid(), ...trigger, state: 'Creating', changedAt: clock.now() }
    while (true) {
      const name = await claimName(metadata, realm, record)
      if ('existing' in name) return name
      const puts = [...name.puts, { key: triggerKey(realm, record.id), value: JSON.stringify(record) }]
      if (!(await metadata.commit({ guards: name.guards, puts }))) continue
      await this.#waitForCache(() => this.find(record.id) !== undefined)
      return record
    }
  }

  async change(id: string, change: TriggerChange): Promise<TriggerRecord | Existing | undefined> {
    const { metadata, known, realm } = this.#deps
    const key = triggerKey(realm, id)
    while (true) {
      const entry = await metadata.get(key)
      if (!entry) return undefined
      const before = JSON.parse(entry.value) as TriggerRecord
      const record = change(before)
      const name = await changeName(metadata, realm, before, record)
      if ('existing' in name) return name
      const guards = [{ key, version: entry.version }, ...name.guards]
      const puts = [...name.puts, { key, value: JSON.stringify(record) }]
      if (!(await metadata.commit({ guards, puts, deletes: name.deletes }))) continue
      await this.#waitForCache(
        () => (known.find(id, realm.account)?.version ?? Number.POSITIVE_INFINITY) > entry.version,
      )
      return record
    }
  }

  progress(id: string): Promise<Progress> {
    return readProgress(this.#deps.metadata, id)
  }

  /** Waits briefly for the cache, so that the client's next request sees its change. */
  async #waitForCache(isSeen: () => boolean): Promise<void> {
    await poll(this.#deps.clock, { pauseMs: 5, attempts: CACHE_WAIT_MS / 5 + 1 }, isSeen)
  }
}
