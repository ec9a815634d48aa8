import type { Realm } from '../../cluster/state/records.ts'
import { DynamoError } from '../../data/model/errors.ts'
import { SCALABLE_TARGETS, SCALING_ACTIVITIES } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import {
  ACTIVITY_LIFETIME_MS,
  type ActivityLog,
  digestOf,
  type ScalableTarget,
  type ScalingActivity,
  type TargetId,
} from './records.ts'

type Store = Pick<Metadata, 'get' | 'list' | 'commit'>

/** Returns the new target, or undefined to delete it. It runs again after a conflict. */
export type TargetChange = (
  current: ScalableTarget | undefined,
  log: (activity: ScalingActivity) => void,
) => ScalableTarget | undefined

const MAX_ATTEMPTS = 20
const MAX_ACTIVITIES = 100

/** The scalable targets and activities of one account. All methods can throw MetadataUnavailable. */
export class TargetStore {
  readonly #metadata: Store
  readonly #targets: string
  readonly #activities: string

  constructor(metadata: Store, { account, region }: Realm) {
    this.#metadata = metadata
    this.#targets = `${SCALABLE_TARGETS}${account}/${region}/`
    this.#activities = `${SCALING_ACTIVITIES}${account}/${region}/`
  }

  /** Returns the targets with these digests, or all. */
  targets(digests?: string[]): Promise<ScalableTarget[]> {
    return this.#read(this.#targets, digests)
  }

  async count(): Promise<number> {
    return (await this.#metadata.list(this.#targets)).length
  }

  activities(digests?: string[]): Promise<ActivityLog[]> {
    return this.#read(this.#activities, digests)
  }

  /** Changes a target and logs its activities in one commit. Errors: ConcurrentUpdateException, those of `change`. */
  async change(id: TargetId, change: TargetChange): Promise<void> {
    const key = this.#targets + digestOf(id)
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const entry = await this.#metadata.get(key)
      const added: ScalingActivity[] = []
      const target = change(entry && JSON.parse(entry.value), activity => added.unshift(activity))
      const value = target && JSON.stringify(target)
      const logs = added.length > 0 ? await this.#logEntries(id, added) : []
      if (value === entry?.value && logs.length === 0) return
      const isDone = await this.#metadata.commit({
        guards: [{ key, version: entry?.version ?? 0 }, ...logs.map(({ key, version }) => ({ key, version }))],
        puts: [...(value ? [{ key, value }] : []), ...logs.map(({ key, value }) => ({ key, value }))],
        deletes: value ? [] : [key],
      })
      if (isDone) return
    }
    throw new DynamoError('', 'ConcurrentUpdateException', 'The scalable target is being changed', undefined, 500)
  }

  /** A failure that only repeats the previous activity is not logged again. */
  async #logEntries({ account, table, index, access }: TargetId, added: ScalingActivity[]) {
    const id = { account, table, index, access }
    const key = this.#activities + digestOf(id)
    const entry = await this.#metadata.get(key)
    const earlier = entry ? (JSON.parse(entry.value) as ActivityLog).activities : []
    if (added.every(activity => isSameFailure(activity, earlier[0]))) return []
    const log: ActivityLog = { ...id, activities: [...added, ...earlier].slice(0, MAX_ACTIVITIES) }
    return [{ key, version: entry?.version ?? 0, value: JSON.stringify(log) }]
  }

  async #read<T>(prefix: string, digests: string[] | undefined): Promise<T[]> {
    const entries = digests
      ? await Promise.all([...new Set(digests)].map(digest => this.#metadata.get(prefix + digest)))
      : await this.#metadata.list(prefix)
    return entries.flatMap(entry => (entry ? [JSON.parse(entry.value) as T] : []))
  }
}

/** The capacity that was asked for is ignored, because it varies with the load while the obstacle stays the same. */
function isSameFailure(activity: ScalingActivity, previous: ScalingActivity | undefined): boolean {
  const obstacle = ({ cause, message, notScaled }: ScalingActivity) =>
    JSON.stringify([cause, message?.split('Reason:')[1], notScaled])
  return activity.status === 'Failed' && previous?.status === 'Failed' && obstacle(activity) === obstacle(previous)
}

/** Deletes the logs, of all accounts, whose newest activity has expired. Errors: MetadataUnavailable. */
export async function pruneActivities(metadata: Store, now: number): Promise<void> {
  for (const { key, value, version } of await metadata.list(SCALING_ACTIVITIES)) {
    const [newest] = (JSON.parse(value) as ActivityLog).activities
    if (now - newest!.at > ACTIVITY_LIFETIME_MS) await metadata.commit({ guards: [{ key, version }], deletes: [key] })
  }
}
