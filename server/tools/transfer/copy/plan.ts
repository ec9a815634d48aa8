/** Looks at both sides and at the saved progress, and decides what the copy of a table has to do. It changes nothing. */
import { existsSync } from 'node:fs'
import { FatalError } from '../../../base/fatal-error.ts'
import { awsAddressOf, serviceUrl } from '../address.ts'
import { CapacityLimit } from '../capacity-limit.ts'
import type { Endpoint } from '../endpoint.ts'
import type { Side } from '../item-reader.ts'
import { formatCount } from '../progress.ts'
import { type CreateTableInput, createInputOf, omissionsOf, type TableDescription } from '../table-definition.ts'
import { accountOf, foreignPolicyNote, labelOf, readSettings, type SettingName } from '../table-settings.ts'
import { describeTable, findTable, isEmpty } from '../tables.ts'
import type { Context, Pair } from './context.ts'
import type { CopyOptions, TableNames } from './options.ts'
import { readOwnSettings, targetInput, wantedSettings } from './settings.ts'
import { type CopyState, identityOf, statePath } from './state.ts'
import { streamOf } from './stream.ts'

export type CopyStep = 'create' | 'fill' | 'overwrite' | 'resume' | 'return' | 'switched'

export type Sides = Omit<Pair, 'target'> & { names: TableNames; target: Side | undefined }

export type Plan = Sides & { step: CopyStep; state: CopyState | undefined }

/** Errors: FatalError if the source is missing, or if the target cannot hold its items. */
export async function findSides(context: Context, names: TableNames): Promise<Sides> {
  const source = await describeTable(context.from, names.source)
  const target = await findTable(context.to, names.target)
  if (target && identityOf(target) === identityOf(source))
    throw new FatalError(`The source and the target of ${names.source} are the same table.`)
  if (target && keysOf(target) !== keysOf(source))
    throw new FatalError(
      `The key of ${names.source} is ${keysOf(source)}, but that of the target is ${keysOf(target)}.`,
    )
  const { settings } = await readSettings(context.from, source, ['timeToLive'])
  return {
    names,
    source: await sideOf(context, context.from, source),
    target: target && (await sideOf(context, context.to, target)),
    timeToLive: settings.timeToLive?.AttributeName,
  }
}

export async function sideOf({ options }: Context, endpoint: Endpoint, table: TableDescription): Promise<Side> {
  const units = options.readCapacity ?? (await defaultReadCapacity(endpoint.url, table))
  return { endpoint, table, reads: units === undefined ? undefined : new CapacityLimit(units) }
}

/** On AWS, an unlimited scan of a provisioned table would throttle the application. */
export async function defaultReadCapacity(url: string, table: TableDescription): Promise<number | undefined> {
  const units = createInputOf(table).ProvisionedThroughput?.ReadCapacityUnits
  return (await awsAddressOf(url)) && units ? Math.ceil(units / 2) : undefined
}

/** `open` opens a progress file. Errors: FatalError if the copy could destroy data. */
export async function planCopy(context: Context, names: TableNames, open: (path: string) => CopyState): Promise<Plan> {
  const sides = await findSides(context, names)
  const { source, target } = sides
  if (!target) return { ...sides, step: 'create', state: undefined }
  const path = statePath(context.options.state, [source.table, target.table])
  const state = existsSync(path) ? open(path) : undefined
  if (state && !state.isNew) return { ...sides, state, step: nextStep(context, source.table, state) }
  if (await isEmpty(target.endpoint, names.target)) return { ...sides, state, step: 'fill' }
  if (context.options.overwrite) return { ...sides, state, step: 'overwrite' }
  throw new FatalError(
    `The table ${names.target} at ${target.endpoint.url} has items, and ${context.options.state} has no copy to resume. ` +
      'Add --overwrite to make it equal to the source, which replaces and deletes its items.',
  )
}

function nextStep({ options }: Context, source: TableDescription, { record, path }: CopyState): CopyStep {
  const isSameDirection = record.source === identityOf(source)
  if (record.switched && isSameDirection) return 'switched'
  if (!record.switched && !isSameDirection)
    throw new FatalError(
      `The copy of ${source.TableName} in the other direction is not finished. Finish it, or delete ${path} to give it up.`,
    )
  if (record.follows && !options.follow)
    throw new FatalError(
      `The copy of ${source.TableName} follows changes. Add --follow or --switch, or delete ${path}.`,
    )
  return isSameDirection ? 'resume' : 'return'
}

function keysOf({ KeySchema, AttributeDefinitions }: TableDescription): string {
  const typeOf = (name: string) => AttributeDefinitions.find(each => each.AttributeName === name)?.AttributeType
  return KeySchema.map(({ AttributeName }) => `${AttributeName} (${typeOf(AttributeName)})`).join(' and ')
}

const STEPS: Record<CopyStep, (target: string) => string> = {
  create: target => `Create ${target} and copy the items.`,
  fill: target => `Copy the items into the empty table ${target}.`,
  overwrite: target => `Make ${target} equal to the source, which replaces and deletes its items.`,
  resume: target => `Resume the copy to ${target}.`,
  return: target => `Copy the changes since the switch back to ${target}.`,
  switched: target => `Copy nothing, because the table was switched to ${target}.`,
}

/** Returns the plan as a heading and one line for each action or warning. */
export async function describePlan(context: Context, { names, source, target, step, state }: Plan): Promise<string> {
  const { options } = context
  const { ItemCount = 0, TableSizeBytes = 0 } = source.table
  const size = `about ${formatCount(ItemCount, 'item')} and ${formatCount(Math.ceil(TableSizeBytes / 1e6))} MB`
  const lines = [
    `${names.source} at ${context.from.url} has ${size}.`,
    STEPS[step](`${names.target} at ${context.to.url}`),
  ]
  if (step === 'switched') return lines.join('\n  ')
  if (step === 'create') lines.push(`Give it ${propertiesOf(targetInput(source, names.target, options)).join(', ')}.`)
  if (options.overwrite && (step === 'resume' || step === 'return'))
    lines.push('Compare the tables, and copy the differences.')
  if (options.follow)
    lines.push(streamOf(source.table) ? 'Follow its stream.' : 'Enable a stream of keys on the source, and follow it.')
  if (options.follow) lines.push(...(await publicStreams(options)))
  if (options.denyWrites) lines.push('Deny writes to the source at the switch.')
  if (options.switch && !options.skipComparison && streamOf(source.table) && !state?.record.ownsStream)
    lines.push('Compare the tables while the writers are stopped, unless the source is Tavola.')
  if (source.reads) lines.push(`Read at most ${formatCount(source.reads.unitsPerSecond, 'capacity unit')} per second.`)
  if (options.writeCapacity)
    lines.push(`Write at most ${formatCount(options.writeCapacity, 'capacity unit')} per second.`)
  const { settings, problems } = await readOwnSettings(source, wantedSettings(options))
  const foreign = target && !options.withPolicy ? foreignPolicyNote(settings, target.table) : undefined
  if (foreign) delete settings.policy
  const labels = (Object.keys(settings) as SettingName[]).map(labelOf)
  if (streamOf(source.table) && !options.without?.includes('stream')) labels.unshift('stream')
  if (labels.length > 0) lines.push(`Carry over these settings, unless the target has its own: ${labels.join(', ')}.`)
  if (foreign) lines.push(foreign)
  // The account of a table is not known before it exists.
  if (settings.policy && !target && !options.withPolicy)
    lines.push(
      `Leave the resource policy out if the target is not in the account ${accountOf(source.table.TableArn)}. ` +
        '--with-policy carries it over to any account.',
    )
  const omissions = target ? missingIndexes(source.table, target.table) : omissionsOf(source.table)
  return [...lines, ...omissions, ...problems].join('\n  ')
}

function propertiesOf(input: CreateTableInput): string[] {
  const { ProvisionedThroughput: units, OnDemandThroughput: maxima, TableClass } = input
  return [
    `the key ${keysOf(input)}`,
    ...indexNames(input).map(name => `the index ${name}`),
    units
      ? `${formatCount(units.ReadCapacityUnits)} read and ${formatCount(units.WriteCapacityUnits)} write units`
      : `on-demand capacity${maxima ? " with the source's maximum" : ''}`,
    TableClass && `the class ${TableClass}`,
    input.SSESpecification && 'a KMS key',
    input.DeletionProtectionEnabled && 'deletion protection',
  ].filter(property => typeof property === 'string')
}

/** The name of a VPC endpoint for streams cannot be derived from that of the table's. */
async function publicStreams(options: CopyOptions): Promise<string[]> {
  const lines: string[] = []
  for (const side of ['from', 'to'] as const) {
    const { url, streams } = options[side]
    if (streams === undefined && (await awsAddressOf(url))?.isPrivate)
      lines.push(`Use the public ${await serviceUrl(url, 'streams')}. --${side}-streams names a VPC endpoint instead.`)
  }
  return lines
}

function indexNames(table: TableDescription): string[] {
  const { LocalSecondaryIndexes = [], GlobalSecondaryIndexes = [], VectorIndexes = [] } = table
  return [...LocalSecondaryIndexes, ...GlobalSecondaryIndexes, ...VectorIndexes].map(index => index.IndexName)
}

function missingIndexes(source: TableDescription, target: TableDescription): string[] {
  return indexNames(source)
    .filter(name => !indexNames(target).includes(name))
    .map(name => `The target lacks the index ${name}, which is not added.`)
}
