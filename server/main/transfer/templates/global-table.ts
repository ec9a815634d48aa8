/** Reads AWS::DynamoDB::GlobalTable as the table of one region. The CDK's TableV2 is always such a resource. */
import { trackingPolicy } from './auto-scaling.ts'
import { quoted } from './inputs.ts'
import type { Property } from './property.ts'
import { each, indexOf, readShared, warmThroughputOf } from './table-properties.ts'
import type { TableProperties, TemplateScaling } from './template-table.ts'

export function readGlobalTable(TableName: string, table: Property, region: string): TableProperties {
  const replica = chooseReplica(table.required('Replicas'), region)
  const { input, ...rest } = readShared(table, replica)
  const scaling: TemplateScaling[] = []

  /** Write settings are always global. A replica may have its own read settings. */
  function capacityOf(global: Property, regional: Property | undefined, IndexName?: string) {
    const reading = (name: string) => regional?.get(name) ?? global.get(name)
    const MaxReadRequestUnits = reading('ReadOnDemandThroughputSettings')?.get('MaxReadRequestUnits')?.integer()
    const MaxWriteRequestUnits = global.get('WriteOnDemandThroughputSettings')?.get('MaxWriteRequestUnits')?.integer()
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

  const capacity = capacityOf(table, replica)
  const regional = new Map(each(replica.get('GlobalSecondaryIndexes'), own => [own.required('IndexName').text(), own]))
  const GlobalSecondaryIndexes = each(table.get('GlobalSecondaryIndexes'), global => {
    const index = indexOf(global)
    return { ...index, ...capacityOf(global, regional.get(index.IndexName), index.IndexName) }
  })
  return { ...rest, scaling, input: { TableName, ...input, ...capacity, GlobalSecondaryIndexes } }
}

/** A table with a single replica needs no region. */
function chooseReplica(list: Property, region: string): Property {
  const replicas = list.list()
  const regions = replicas.map(replica => replica.required('Region').text())
  const chosen = replicas.length === 1 ? replicas[0] : replicas[regions.indexOf(region)]
  if (!chosen)
    list.fail(`no replica is in ${region}. Choose one with --region: ${regions.slice(0, 40).map(quoted).join(', ')}`)
  for (const [i, replica] of replicas.entries())
    if (replica !== chosen) replica.skip(`the replica in ${quoted(regions[i]!)} is not created`)
  return chosen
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
