/** Moves triggers out of transitional states. The commits are guarded, so two processes may do this concurrently. */

import { isRetired } from '../../cluster/consumers/lineage.ts'
import type { Streams } from '../../cluster/router/streams.ts'
import { realmOf } from '../../cluster/state/records.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { seekTime } from '../streams/seek.ts'
import { shardsOf } from '../streams/shards.ts'
import { releaseName } from './claims.ts'
import { type Checkpoint, checkpointKey, runningKey, type TriggerRecord, type TriggerState } from './records.ts'
import type { CachedTrigger } from './trigger-cache.ts'

export type StateTransitionDeps = { metadata: Metadata; streams: Streams; now(): number }

/** Performs the next transition, if its conditions are met. */
export async function advanceTriggerState(trigger: CachedTrigger, deps: StateTransitionDeps): Promise<void> {
  const { record } = trigger
  switch (record.state) {
    case 'Creating':
      return begin(trigger, deps)
    case 'Enabling':
    case 'Updating':
      return turn(trigger, record.enabled ? 'Enabled' : 'Disabled', deps)
    case 'Disabling':
      if (await isRunning(record, deps)) return
      return turn(trigger, 'Disabled', deps)
    case 'Deleting':
      if (await isRunning(record, deps)) return
      return remove(trigger, deps)
  }
}

/** Fixes the starting position of every shard before the first delivery. */
async function begin(trigger: CachedTrigger, deps: StateTransitionDeps): Promise<void> {
  const { record } = trigger
  const stream = deps.streams.find(record.table, record.label)
  if (!stream) return
  const puts: { key: string; value: string }[] = []
  for (const shard of shardsOf(stream)) {
    const state = await deps.streams.shard(stream, shard.partition)
    // A live partition has yet to enable the stream. A retired one never will.
    if (!state && !isRetired(stream.table, shard.partition)) return
    let from = 0n
    if (state && record.settings.startingPosition === 'LATEST') from = state.until ?? state.next
    else if (state && record.notBefore !== undefined)
      from = (await seekTime(deps.streams, shard.partition, stream.label, record.notBefore)) ?? 0n
    const lanes = Array.from({ length: record.settings.parallelization }, () => ({ from: String(from) }))
    const checkpoint: Checkpoint = { lanes }
    puts.push({ key: checkpointKey(record.id, shard.id), value: JSON.stringify(checkpoint) })
  }
  await turn(trigger, record.enabled ? 'Enabled' : 'Disabled', deps, puts)
}

async function turn(
  { record, key, version }: CachedTrigger,
  state: TriggerState,
  { metadata, now }: StateTransitionDeps,
  puts: { key: string; value: string }[] = [],
): Promise<void> {
  const settled: TriggerRecord = { ...record, state, changedAt: now() }
  await metadata.commit({ guards: [{ key, version }], puts: [...puts, { key, value: JSON.stringify(settled) }] })
}

async function remove({ record, key, version }: CachedTrigger, { metadata }: StateTransitionDeps): Promise<void> {
  const checkpoints = await metadata.list(checkpointKey(record.id))
  const name = await releaseName(metadata, realmOf(key), record)
  const deletes = [key, ...name.deletes, ...checkpoints.map(entry => entry.key)]
  await metadata.commit({ guards: [{ key, version }, ...name.guards], deletes })
}

async function isRunning({ id }: TriggerRecord, { metadata }: StateTransitionDeps): Promise<boolean> {
  return (await metadata.list(runningKey(id))).length > 0
}
