/** Reads AWS::DynamoDB::GlobalTable as the table of one region with its other regions. The CDK's TableV2 is always such a resource. */
import { PLAIN_SETTINGS } from '../../../data/model/simple-settings.ts'
import { trackingPolicy } from './auto-scaling.ts'
import { quoted } from './inputs.ts'
import type { Property } from './property.ts'
import { each, indexOf, maximumOf, readCommon, warmThroughputOf } from './table-properties.ts'
import type { TableInput, TableProperties, TemplateRegion, TemplateScaling } from './template-table.ts'

/** These settings of a region do not travel. */
const REGIONAL = [
  'ContributorInsightsSpecification',
  ...PLAIN_SETTINGS.map(({ member }) => member),
  'PointInTimeRecoverySpecification',
  'ResourcePolicy',
  'Tags',
]
const ELSEWHERE = 'this must be set in that region'

/** Without `withRegions`, the other regions are skipped. */
export type Place = { region: string; withRegions?: boolean }

export function readGlobalTable(TableName: string, table: Property, { region, withRegions }: Place): TableProperties {
  const [entry, others] = chooseRegion(table.required('Replicas'), region)
  const { input, ...rest } = readCommon(table, entry)
  const scaling: TemplateScaling[] = []

  /** Write settings are always global. A region may have its own read settings. */
  function capacityOf(global: Property, regional: Property | undefined, IndexName?: string) {
    const reading = (name: string) => regional?.get(name) ?? global.get(name)
    const MaxReadRequestUnits = maximumOf(reading('ReadOnDemandThroughputSettings')?.get('MaxReadRequestUnits'))
    const MaxWriteRequestUnits = maximumOf(global.get('WriteOnDemandThroughputSettings')?.get('MaxWriteRequestUnits'))
    const units = (kind: 'Read' | 'Write', settings: Property | undefined) => {
      if (!settings) return global.fail(`${kind}ProvisionedThroughputSettings is missing`)
      const automatic = settings.get(`${kind}CapacityAutoScalingSettings`)
      if (!automatic) return settings.required(`${kind}CapacityUnits`).integer(1)
      const target = scalingOf(automatic, kind, IndexName)
      scaling.push(target)
      return automatic.get('SeedCapacity')?.integer(1) ?? target.MinCapacity
    }
    const provisioned = () => ({
      ReadCapacityUnits: units('Read', reading('ReadProvisionedThroughputSettings')),
      WriteCapacityUnits: units('Write', global.get('WriteProvisionedThroughputSettings')),
    })
    const hasLimit = MaxReadRequestUnits !== undefined || MaxWriteRequestUnits !== undefined
    return {
      ProvisionedThroughput: input.BillingMode === 'PROVISIONED' ? provisioned() : undefined,
      OnDemandThroughput: hasLimit ? { MaxReadRequestUnits, MaxWriteRequestUnits } : undefined,
      WarmThroughput: warmThroughputOf(global),
    }
  }

  const capacity = capacityOf(table, entry)
  const regional = new Map(each(entry.get('GlobalSecondaryIndexes'), own => [own.required('IndexName').text(), own]))
  const GlobalSecondaryIndexes = each(table.get('GlobalSecondaryIndexes'), global => {
    const index = indexOf(global)
    return { ...index, ...capacityOf(global, regional.get(index.IndexName), index.IndexName) }
  })
  if (!withRegions)
    for (const other of others)
      other.skip(`the region ${quoted(other.required('Region').text())} is left out. Add it with UpdateTable`)
  const regions = withRegions && others.length > 0 ? others.map(other => otherRegionOf(other, table, input)) : undefined
  return { ...rest, scaling, regions, input: { TableName, ...input, ...capacity, GlobalSecondaryIndexes } }
}

/** Returns what can be set from this region. The entry's other properties are reported as left out. */
function otherRegionOf(
  entry: Property,
  table: Property,
  own: Pick<TableInput, 'BillingMode' | 'TableClass'>,
): TemplateRegion {
  function readsOf(regional: Property) {
    const maximum = regional.get('ReadOnDemandThroughputSettings')?.get('MaxReadRequestUnits')?.integer()
    const settings = own.BillingMode === 'PROVISIONED' ? regional.get('ReadProvisionedThroughputSettings') : undefined
    settings?.get('ReadCapacityAutoScalingSettings')?.skip(ELSEWHERE)
    const units = settings?.get('ReadCapacityUnits')?.integer(1)
    return {
      ProvisionedThroughputOverride: units === undefined ? undefined : { ReadCapacityUnits: units },
      OnDemandThroughputOverride: maximum === undefined ? undefined : { MaxReadRequestUnits: maximum },
    }
  }
  const tableClass = entry.get('TableClass')?.text() ?? 'STANDARD'
  const isEncrypted = table.get('SSESpecification')?.required('SSEEnabled').boolean()
  for (const name of REGIONAL) entry.get(name)?.skip(ELSEWHERE)
  return {
    RegionName: entry.required('Region').text(),
    KMSMasterKeyId: isEncrypted ? entry.get('SSESpecification')?.textIfKnown('KMSMasterKeyId') : undefined,
    TableClassOverride: tableClass === (own.TableClass ?? 'STANDARD') ? undefined : tableClass,
    ...readsOf(entry),
    GlobalSecondaryIndexes: each(entry.get('GlobalSecondaryIndexes'), index => ({
      IndexName: index.required('IndexName').text(),
      ...readsOf(index),
    })),
  }
}

/** Returns the entry of `region` and the others. A table with a single entry needs no region. */
function chooseRegion(list: Property, region: string): [Property, Property[]] {
  const entries = list.list()
  const regions = entries.map(entry => entry.required('Region').text())
  const chosen = entries.length === 1 ? entries[0] : entries[regions.indexOf(region)]
  if (!chosen)
    list.fail(
      `no entry has the region ${region}. Choose one with --region: ${regions.slice(0, 40).map(quoted).join(', ')}`,
    )
  if (new Set(regions).size < regions.length) list.fail('a region is listed twice')
  return [chosen, entries.filter(entry => entry !== chosen)]
}

function scalingOf(settings: Property, kind: 'Read' | 'Write', IndexName: string | undefined): TemplateScaling {
  const ScalableDimension = `dynamodb:${IndexName === undefined ? 'table' : 'index'}:${kind}CapacityUnits`
  const tracking = settings.required('TargetTrackingScalingPolicyConfiguration')
  const MinCapacity = settings.required('MinCapacity').integer(1)
  return {
    IndexName,
    ScalableDimension,
    MinCapacity,
    MaxCapacity: settings.required('MaxCapacity').integer(MinCapacity),
    Policies: [trackingPolicy(`${kind}AutoScalingPolicy`, ScalableDimension, tracking)],
  }
}
