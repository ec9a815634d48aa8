/** Metadata records of triggers, their checkpoints, and the owners of their shards. */

import type { Realm } from '../../cluster/state/records.ts'
import type { Tag } from '../../data/model/table.ts'
import { CHECKPOINTS, RUNNERS, RUNNING_SHARDS, TRIGGER_NAMES, TRIGGERS } from '../../ports/metadata/keys.ts'
import { parseTarget, targetKey } from './targets.ts'

export type TriggerState = 'Creating' | 'Enabling' | 'Enabled' | 'Disabling' | 'Disabled' | 'Updating' | 'Deleting'

/** The settings of a Lambda event source mapping. A value of -1 means no limit. */
export type TriggerSettings = {
  startingPosition: 'TRIM_HORIZON' | 'LATEST'
  batchSize: number
  batchingWindowSeconds: number
  /** The number of lanes per shard. */
  parallelization: number
  maximumAgeSeconds: number
  maximumRetries: number
  bisect: boolean
  /** Zero disables tumbling windows. */
  tumblingSeconds: number
  reportsFailures: boolean
  /** A record is delivered if it matches any of these patterns, or if there are none. */
  filters: string[]
  /** The target that is notified of discarded records. */
  onFailure?: string
  limits: TriggerLimits
  /** These credentials replace the server's default ones. */
  signing?: Signing
}

export type Signing = { keyId: string; secret: string }

export type TriggerLimits = {
  /** Both rate limits apply to all processes together. */
  concurrency?: number
  perSecond?: number
  timeoutSeconds?: number
}

export type TriggerRecord = {
  /** UUID. */
  id: string
  /** The table name and the label identify the stream. */
  table: string
  label: string
  /** The target as the user gave it; see targets.ts. */
  functionName: string
  enabled: boolean
  state: TriggerState
  /** Epoch milliseconds. */
  changedAt: number
  settings: TriggerSettings
  /** With TRIM_HORIZON, delivery starts at the first change of this time or later, in epoch milliseconds. */
  notBefore?: number
  tags?: Tag[]
}

/** A tumbling window that has begun. */
export type OpenWindow = {
  /** Epoch milliseconds. */
  start: number
  /** The window's length and first sequence number are absent in older checkpoints. */
  seconds?: number
  first?: string
  /** JSON text, as the function returned it. */
  state: string
}

/** All changes before the decimal sequence number `from` have been processed. */
export type LaneCheckpoint = {
  from: string
  window?: OpenWindow
  /** These windows were ended by a change of settings and await their final invocation. */
  over?: OpenWindow[]
  /** True when the shard is closed and the lane has processed all its changes. */
  ended?: boolean
  /** The creation time of the oldest change being delivered, in epoch milliseconds. */
  waitingSince?: number
  /** The number of records that matched no filter. Only the sum of a shard's lanes has a meaning. */
  filtered?: number
}

/** The progress of one shard, with the number of lanes that was configured when it was saved. */
export type Checkpoint = {
  lanes: LaneCheckpoint[]
  /** The result of the last invocation. */
  result?: { text: string; time: number }
}

export function triggerKey({ account, region }: Realm, id: string): string {
  return `${TRIGGERS}${account}/${region}/${id}`
}

/**
 * This key holds the id of the trigger that took it last, and orders the claims to a target on a stream. All URLs share
 * one key, because they can hold secrets.
 */
export function triggerNameKey(
  { account, region }: Realm,
  trigger: Pick<TriggerRecord, 'table' | 'label' | 'functionName'>,
): string {
  const { table, label, functionName } = trigger
  const isUrl = 'url' in (parseTarget(functionName) ?? {})
  return `${TRIGGER_NAMES}${account}/${region}/${table}/${label}/${isUrl ? '*' : targetKey(functionName)}`
}

export function runnerKey(lease: string): string {
  return RUNNERS + lease
}

/** Without `shard`, the result is the prefix for all shards. */
export function runningKey(trigger: string, shard = ''): string {
  return `${RUNNING_SHARDS}${trigger}/${shard}`
}

/** Without `shard`, the result is the prefix for all shards. */
export function checkpointKey(trigger: string, shard = ''): string {
  return `${CHECKPOINTS}${trigger}/${shard}`
}
