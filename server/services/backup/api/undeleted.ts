/** Gives a restored table the settings of the deleted one, and names the permissions that setting them would need. */

import { streamArn } from '../../../data/model/arn.ts'
import { getOwn } from '../../../data/model/item.ts'
import { collect, PLAIN_SETTINGS, valuesOfRecord } from '../../../data/model/simple-settings.ts'
import { type ContributorInsights, type TableRecord, tagsOf } from '../../../data/model/table.ts'
import type { Permission } from '../../../gateway/access/permission.ts'
import { requestTags } from '../../../gateway/permissions/declare.ts'
import type { Resources } from '../../../gateway/permissions/resources.ts'
import { nextRevision } from '../../dynamodb/policies/resource.ts'
import { streamLabel } from '../../dynamodb/tables/stream.ts'
import type { BackupCall } from '../services.ts'

type Stream = Pick<TableRecord, 'stream' | 'latestStreamLabel' | 'streamTags' | 'streamPolicies'>

/**
 * The record has the settings from its first commit on, so the table never serves without its policy or its tags. Its
 * stream, time to live and archive begin when it is filled.
 */
export function withSettingsOf(deleted: TableRecord, restored: TableRecord, call: BackupCall): TableRecord {
  const now = call.database.now()
  const { tags, tableClass, timeToLive, pointInTimeRecovery: recovery } = deleted
  const document = deleted.resourcePolicy?.document
  const values = valuesOfRecord(deleted)
  const restarted = (insights: ContributorInsights | undefined) =>
    insights?.enabled ? { ...insights, since: now, changedAt: now } : undefined
  return {
    ...restored,
    ...collect<Partial<TableRecord>>(PLAIN_SETTINGS, 'name', ({ name }) => values[name]),
    ...newStream(deleted, now, call),
    tags,
    tableClass: tableClass && { class: tableClass.class, updates: [] },
    warmThroughput: deleted.warmThroughput,
    timeToLive: timeToLive?.enabled ? timeToLive : undefined,
    pointInTimeRecovery: recovery && { id: call.database.uuid(), since: now, days: recovery.days },
    resourcePolicy: document === undefined ? undefined : { document, revisionId: nextRevision(undefined, now) },
    contributorInsights: restarted(deleted.contributorInsights),
    globalIndexes: restored.globalIndexes.map(index => {
      const former = deleted.globalIndexes.find(({ name }) => name === index.name)!
      return {
        ...index,
        warmThroughput: former.warmThroughput,
        contributorInsights: restarted(former.contributorInsights),
      }
    }),
  }
}

/** The new stream has another label. It gets the tags and the policy of the old one, in which the label is replaced. */
function newStream(deleted: TableRecord, now: number, call: BackupCall): Stream {
  const { name, stream, latestStreamLabel: former } = deleted
  if (!stream) return {}
  const label = streamLabel(now, call.streams.list(name).at(-1)?.label ?? former)
  const document = streamPolicyOf(deleted)?.replaceAll(`/${former}`, `/${label}`)
  const tags = tagsOf(deleted, former)
  return {
    stream,
    latestStreamLabel: label,
    streamTags: tags.length > 0 ? { [label]: tags } : undefined,
    streamPolicies:
      document === undefined ? undefined : { [label]: { document, revisionId: nextRevision(undefined, now) } },
  }
}

/** Nobody can bring back a setting, such as a policy that admits them, which they could not give to a new table. */
export function settingPermissions(deleted: TableRecord, resources: Resources): Permission[] {
  const { name, tags, stream, latestStreamLabel, globalIndexes } = deleted
  const table = { ...resources.plain(name), tags }
  const anyStream = { ...resources.plain(streamArn(resources, name, '')), isPrefix: true, tags }
  const streamTags = stream ? tagsOf(deleted, latestStreamLabel) : []
  const hasInsights = [deleted, ...globalIndexes].some(({ contributorInsights }) => contributorInsights?.enabled)
  // As in CreateTable, the table's own tags must not grant the right to set them or the policy.
  const created = { resource: resources.plain(name), keys: requestTags(tags) }
  const needs: [isNeeded: unknown, action: string, rest: Omit<Permission, 'action'>][] = [
    [true, 'CreateTable', created],
    [tags.length > 0, 'TagResource', created],
    [deleted.resourcePolicy?.document, 'PutResourcePolicy', created],
    [deleted.timeToLive?.enabled, 'UpdateTimeToLive', { resource: table }],
    [deleted.pointInTimeRecovery, 'UpdateContinuousBackups', { resource: table }],
    [hasInsights, 'UpdateContributorInsights', { resource: table }],
    [streamTags.length > 0, 'TagResource', { resource: anyStream, keys: requestTags(streamTags) }],
    [streamPolicyOf(deleted), 'PutResourcePolicy', { resource: anyStream }],
  ]
  return needs.flatMap(([isNeeded, action, rest]) => (isNeeded ? { ...rest, action: `dynamodb:${action}` } : []))
}

function streamPolicyOf({ stream, latestStreamLabel, streamPolicies = {} }: TableRecord): string | undefined {
  return stream && getOwn(streamPolicies, latestStreamLabel!)?.document
}
