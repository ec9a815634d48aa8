/** Writes tables as the Table resources of crds/table.yaml. */
import { formatYaml } from '../../../base/files/yaml.ts'
import type { TemplateScaling, TemplateTable } from './template-table.ts'

const MAX_NAME_LENGTH = 200
/** Other fields are the API's members with a small first letter. */
const FIELDS = new Map([
  ['SSESpecification', 'sseSpecification'],
  ['SSEType', 'sseType'],
  ['KMSMasterKeyId', 'kmsMasterKeyID'],
])

/** Returns one YAML document per table. */
export function formatResources(tables: TemplateTable[]): string {
  const names = new Set<string>()
  const documents = tables.map(table => {
    const name = freeName(table.input.TableName, names)
    return formatYaml({ apiVersion: 'tavola.dev/v1beta1', kind: 'Table', metadata: { name }, spec: specOf(table) })
  })
  return documents.join('---\n')
}

function specOf({ input, settings, scaling, hasInsights, regions, isDeletedWithStack }: TemplateTable): object {
  const { timeToLive, recovery, policy } = settings
  return fieldsOf({
    ...input,
    timeToLive: timeToLive && { ...timeToLive, enabled: true },
    continuousBackups: recovery && { pointInTimeRecoveryEnabled: true, ...recovery },
    contributorInsights: hasInsights ? 'ENABLE' : undefined,
    resourcePolicy: policy?.document,
    autoScaling: scaling.length > 0 ? scaling.map(scalingOf) : undefined,
    tableReplicas: regions,
    // CloudFormation deletes tables by default. Here the template must ask for that.
    deletionPolicy: isDeletedWithStack ? 'Delete' : 'Retain',
  }) as object
}

function scalingOf(scaling: TemplateScaling): object {
  const { ScalableDimension, Policies, SuspendedState, ScheduledActions, ...bounds } = scaling
  const tracking = Policies[0]?.TargetTrackingScalingPolicyConfiguration
  const time = (seconds: number | undefined) => seconds && new Date(seconds * 1000).toISOString()
  return {
    dimension: ScalableDimension.includes('Read') ? 'Read' : 'Write',
    ...bounds,
    targetTracking: tracking && { ...tracking, PredefinedMetricSpecification: undefined },
    suspended: SuspendedState && {
      scaleIn: SuspendedState.DynamicScalingInSuspended,
      scaleOut: SuspendedState.DynamicScalingOutSuspended,
      scheduled: SuspendedState.ScheduledScalingSuspended,
    },
    scheduledActions: ScheduledActions?.map(action => ({
      name: action.ScheduledActionName,
      schedule: action.Schedule,
      timeZone: action.Timezone,
      startTime: time(action.StartTime),
      endTime: time(action.EndTime),
      ...action.ScalableTargetAction,
    })),
  }
}

/** Renames the members. None of them is named by a user. */
function fieldsOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(fieldsOf)
  if (typeof value !== 'object' || value === null) return value
  const field = (member: string) => FIELDS.get(member) ?? member[0]!.toLowerCase() + member.slice(1)
  return Object.fromEntries(Object.entries(value).map(([member, inner]) => [field(member), fieldsOf(inner)]))
}

/** Returns a Kubernetes name that is not in `taken`, and adds it. */
function freeName(table: string, taken: Set<string>): string {
  const words = table
    .slice(0, MAX_NAME_LENGTH)
    .toLowerCase()
    .match(/[a-z0-9]+/g) ?? ['table']
  let name = words.join('-')
  for (let count = 2; taken.has(name); count++) name = [...words, count].join('-')
  taken.add(name)
  return name
}
