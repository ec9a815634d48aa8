/** The operator's view of table auto scaling. It reads the metadata, and leaves validation to the API. */

import { realmOf } from '../../server/cluster/state/records.ts'
import { qualifiedName } from '../../server/data/model/account.ts'
import { SCALABLE_TARGETS, SCALING_ACTIVITIES, SCALING_REPORTED } from '../../server/ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../server/ports/metadata/metadata.ts'
import { WatchedMap } from '../../server/ports/metadata/watched-map.ts'
import {
  type ActivityLog,
  digestOf,
  type ScalableTarget,
  type ScalingActivity,
  type TargetId,
  targetArn,
} from '../../server/services/autoscaling/records.ts'
import { TargetStore } from '../../server/services/autoscaling/store.ts'

/** Tables have their qualified names. */
export type ScalingListener = {
  changed(table: string): void
  acted(table: string, target: TargetId, activity: ScalingActivity): void
}

export class ScalableTargets {
  readonly #metadata: Metadata
  readonly #region: string
  readonly #targets = new WatchedMap(SCALABLE_TARGETS, entry => this.#parse<ScalableTarget>(entry))
  /** The ID of the newest activity, by the key of its log. */
  readonly #newest = new Map<string, string>()
  #byTable: Map<string, ScalableTarget[]> | undefined
  #unwatch = () => {}

  constructor(metadata: Metadata, region: string) {
    this.#metadata = metadata
    this.#region = region
  }

  async start({ changed, acted }: ScalingListener): Promise<void> {
    await this.#targets.start(this.#metadata, changes => {
      this.#byTable = undefined
      for (const { value, previous } of changes) if (value ?? previous) changed(tableOf((value ?? previous)!))
    })
    const since = Number((await this.#metadata.get(SCALING_REPORTED))?.value ?? 0)
    let reported = since
    this.#unwatch = await this.#metadata.watch(SCALING_ACTIVITIES, changes => {
      const before = reported
      for (const { key, entry } of changes) {
        const log = entry && this.#parse<ActivityLog>(entry)
        for (const activity of this.#unseen(key, log).filter(({ at }) => at > since)) {
          acted(tableOf(log!), log!, activity)
          reported = Math.max(reported, activity.at)
        }
      }
      // If this fails, the next operator repeats some events.
      if (reported > before)
        this.#metadata.commit({ guards: [], puts: [{ key: SCALING_REPORTED, value: `${reported}` }] }).catch(() => {})
    })
  }

  stop(): void {
    this.#targets.stop()
    this.#unwatch()
  }

  /** Returns the cached targets of a table and its indexes. */
  of(table: string): ScalableTarget[] {
    this.#byTable ??= Map.groupBy(this.#targets.values(), tableOf)
    return this.#byTable.get(table) ?? []
  }

  /** Bypasses the cache. Errors: MetadataUnavailable. */
  async latest(id: TargetId): Promise<ScalableTarget | undefined> {
    return (await this.#storeOf(id).targets([digestOf(id)]))[0]
  }

  /** Errors: MetadataUnavailable. */
  deregister(id: TargetId): Promise<void> {
    return this.#storeOf(id).change(id, () => undefined)
  }

  arnOf(id: TargetId): string {
    return targetArn({ account: id.account, region: this.#region }, digestOf(id))
  }

  /** Returns the activities that the log has gained, oldest first. */
  #unseen(key: string, log: ActivityLog | undefined): ScalingActivity[] {
    const last = this.#newest.get(key)
    this.#newest.delete(key)
    if (!log) return []
    this.#newest.set(key, log.activities[0]!.id)
    const all = log.activities.toReversed()
    return all.slice(all.findIndex(({ id }) => id === last) + 1)
  }

  #storeOf({ account }: TargetId): TargetStore {
    return new TargetStore(this.#metadata, { account, region: this.#region })
  }

  #parse<T>({ key, value }: MetadataEntry): T | undefined {
    return realmOf(key).region === this.#region ? JSON.parse(value) : undefined
  }
}

function tableOf({ account, table }: TargetId): string {
  return qualifiedName({ account, name: table })
}
