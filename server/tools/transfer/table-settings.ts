/** Reads and applies the settings of a table that CreateTable does not cover, or that are better applied later. */

import { retry } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import type { Tag } from '../../data/model/table.ts'
import { ApiError, BACKOFF, type Endpoint, hasCode } from './endpoint.ts'
import { createInputOf, type TableDescription } from './table-definition.ts'
import { applyScaling, readScaling, type Scaling } from './table-scaling.ts'

/** A setting that is absent is off. */
export type TableSettings = {
  timeToLive?: { AttributeName: string }
  recovery?: { RecoveryPeriodInDays?: number }
  tags?: Tag[]
  /** Where the document names `tableArn`, it is made to name the table to which it is applied. */
  policy?: { document: string; tableArn?: string }
  scaling?: Scaling[]
}

export type SettingName = keyof TableSettings

type Setting<Value> = {
  label: string
  read(endpoint: Endpoint, table: TableDescription): Promise<Value | undefined>
  apply(endpoint: Endpoint, table: TableDescription, value: Value): Promise<unknown>
}

/** The policy is last, because it may forbid the other changes. */
const SETTINGS: { [Name in SettingName]-?: Setting<NonNullable<TableSettings[Name]>> } = {
  tags: {
    label: 'tags',
    read: readTags,
    apply: (endpoint, table, Tags) => endpoint.call('TagResource', { ResourceArn: table.TableArn, Tags }),
  },
  recovery: {
    label: 'point-in-time recovery',
    read: readRecovery,
    apply: (endpoint, { TableName }, recovery) =>
      endpoint.call('UpdateContinuousBackups', {
        TableName,
        PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, ...recovery },
      }),
  },
  scaling: {
    label: 'auto scaling',
    async read(endpoint, table) {
      const targets = createInputOf(table).BillingMode === 'PROVISIONED' ? await readScaling(endpoint, table) : []
      return targets.length > 0 ? targets : undefined
    },
    apply: (endpoint, table, targets) => applyScaling(endpoint, table.TableName, targets),
  },
  timeToLive: { label: 'time to live', read: readTimeToLive, apply: applyTimeToLive },
  policy: {
    label: 'resource policy',
    async read(endpoint, table) {
      const policy = await readPolicy(endpoint, table)
      return policy && { document: policy.Policy, tableArn: table.TableArn }
    },
    apply(endpoint, { TableArn = '' }, { document, tableArn }) {
      const renamed = (text: string, end: string) => text.replaceAll(`"${tableArn}${end}`, `"${TableArn}${end}`)
      return endpoint.call('PutResourcePolicy', { ResourceArn: TableArn, Policy: ['"', '/'].reduce(renamed, document) })
    },
  },
}

export const SETTING_NAMES = Object.keys(SETTINGS) as SettingName[]

/** A server such as DynamoDB Local answers like this for a feature that it lacks. */
const UNSUPPORTED = ['UnknownOperationException', 'UnsupportedOperationException', 'InvalidAction']
/** AWS answers like this for a while after a table was created or changed. */
const NOT_READY = ['ContinuousBackupsUnavailableException', 'ResourceInUseException']
const NOT_READY_ATTEMPTS = 20

export function labelOf(name: SettingName): string {
  return SETTINGS[name].label
}

/** `problems` has a sentence for each setting that the server refused to show. */
export async function readSettings(
  endpoint: Endpoint,
  table: TableDescription,
  names = SETTING_NAMES,
): Promise<{ settings: TableSettings; problems: string[] }> {
  const settings: TableSettings = {}
  const problems: string[] = []
  for (const name of names) {
    try {
      const value = await SETTINGS[name].read(endpoint, table)
      if (value !== undefined) Object.assign(settings, { [name]: value })
    } catch (error) {
      if (!isRefusal(error)) throw error
      if (!UNSUPPORTED.includes(error.code)) problems.push(`The ${labelOf(name)} could not be read: ${error.message}`)
    }
  }
  return { settings, problems }
}

/** Returns the account in the ARN of a table. */
export function accountOf(arn: string | undefined): string | undefined {
  return arn?.split(':')[4]
}

/**
 * Returns a sentence if the policy comes from a table of another account. It names that account's principals, so it
 * would let them into this table, or lock the table's owner out.
 */
export function foreignPolicyNote({ policy }: TableSettings, { TableArn }: TableDescription): string | undefined {
  const account = accountOf(policy?.tableArn)
  if (account === undefined || account === accountOf(TableArn)) return undefined
  return `The resource policy is left out, because it comes from another account, ${account}. --with-policy carries it over.`
}

/** It can be repeated. Resolves with a sentence for each setting that the server refused, which the user must see. */
export async function applySettings(
  endpoint: Endpoint,
  table: TableDescription,
  settings: TableSettings,
): Promise<string[]> {
  const problems: string[] = []
  for (const name of SETTING_NAMES.filter(name => settings[name] !== undefined)) {
    const { apply } = SETTINGS[name] as Setting<unknown>
    try {
      await whenReady(() => apply(endpoint, table, settings[name]))
    } catch (error) {
      if (!isRefusal(error)) throw error
      problems.push(`The ${labelOf(name)} could not be set: ${error.message}`)
    }
  }
  return problems
}

/** Resolves with a sentence if the server refuses. */
export function enableInsights(endpoint: Endpoint, TableName: string): Promise<string[]> {
  return endpoint.call('UpdateContributorInsights', { TableName, ContributorInsightsAction: 'ENABLE' }).then(
    () => [],
    error => [`The contributor insights could not be set: ${error.message}`],
  )
}

/** Repeats a change of a table while an earlier change is in its way. */
export function whenReady<T>(change: () => Promise<T>): Promise<T> {
  const retryIf = (error: Error) => hasCode(error, ...NOT_READY)
  return retry(keepAliveClock, { ...BACKOFF, attempts: NOT_READY_ATTEMPTS, retryIf }, change)
}

function isRefusal(error: unknown): error is ApiError {
  return error instanceof ApiError && error.status < 500
}

/** Resolves with undefined if the table has no policy. */
export async function readPolicy(
  endpoint: Endpoint,
  { TableArn }: TableDescription,
): Promise<{ Policy: string; RevisionId: string } | undefined> {
  try {
    return await endpoint.call('GetResourcePolicy', { ResourceArn: TableArn })
  } catch (error) {
    if (hasCode(error, 'PolicyNotFoundException')) return undefined
    throw error
  }
}

/** Tags that begin with `aws:` are left out, because only AWS may set them. */
async function readTags(endpoint: Endpoint, { TableArn }: TableDescription): Promise<Tag[] | undefined> {
  const tags: Tag[] = []
  let page: { Tags?: Tag[]; NextToken?: string } = {}
  do {
    page = await endpoint.call('ListTagsOfResource', { ResourceArn: TableArn, NextToken: page.NextToken })
    tags.push(...(page.Tags ?? []).filter(({ Key }) => !Key.startsWith('aws:')))
  } while (page.NextToken)
  return tags.length > 0 ? tags : undefined
}

async function readRecovery(endpoint: Endpoint, { TableName }: TableDescription): Promise<TableSettings['recovery']> {
  type Recovery = { PointInTimeRecoveryStatus?: string; RecoveryPeriodInDays?: number }
  type Output = { ContinuousBackupsDescription?: { PointInTimeRecoveryDescription?: Recovery } }
  const { ContinuousBackupsDescription } = await endpoint.call<Output>('DescribeContinuousBackups', { TableName })
  const { PointInTimeRecoveryStatus, RecoveryPeriodInDays } =
    ContinuousBackupsDescription?.PointInTimeRecoveryDescription ?? {}
  return PointInTimeRecoveryStatus === 'ENABLED' ? { RecoveryPeriodInDays } : undefined
}

async function readTimeToLive(
  endpoint: Endpoint,
  { TableName }: TableDescription,
): Promise<TableSettings['timeToLive']> {
  type Output = { TimeToLiveDescription?: { TimeToLiveStatus?: string; AttributeName?: string } }
  const { TimeToLiveDescription } = await endpoint.call<Output>('DescribeTimeToLive', { TableName })
  const { TimeToLiveStatus = '', AttributeName } = TimeToLiveDescription ?? {}
  return TimeToLiveStatus.startsWith('ENABL') && AttributeName !== undefined ? { AttributeName } : undefined
}

/** Enabling it twice is an error, which also happens when a request is repeated. */
async function applyTimeToLive(
  endpoint: Endpoint,
  table: TableDescription,
  { AttributeName }: { AttributeName: string },
): Promise<void> {
  const input = { TableName: table.TableName, TimeToLiveSpecification: { Enabled: true, AttributeName } }
  await endpoint.call('UpdateTimeToLive', input).catch(async error => {
    if (!isRefusal(error) || (await readTimeToLive(endpoint, table))?.AttributeName !== AttributeName) throw error
  })
}
