/**
 * Reads definitions of tables from JSON: that of a dump, the input or output of CreateTable, or that of DescribeTable.
 * A list of items may stand beside or in a definition. Any other member is reported as skipped.
 */
import { JsonItems } from '../../../data/item-files/json-items.ts'
import type { JsonStream } from '../../../data/item-files/json-stream.ts'
import { type Choices, type Entry, FileProblem, quoted, type ReadOptions } from '../../../data/item-files/options.ts'
import { type CreateTableInput, createInputOf, omissionsOf, type TableDescription } from '../table-definition.ts'
import type { TableDefinition } from '../tables.ts'
import { walkJson, windowOn } from './bytes.ts'
import { type Outline, objectsOf, outlinesOf } from './definition-outline.ts'
import { flagName, type Source, skippedMembers } from './source.ts'

type Extras = Partial<TableDefinition> & {
  TimeToLiveSpecification?: { AttributeName: string; Enabled?: boolean | string }
  PointInTimeRecoverySpecification?: { PointInTimeRecoveryEnabled?: boolean | string; RecoveryPeriodInDays?: number }
}

/** A list with such a name holds items even if they lack the key, which is then an error. */
const ITEM_LIST = /^(seeds?|items|data)$/i
/** A description has other names for these, or lacks them. */
const INPUT_MEMBERS = ['Tags', 'TableClass', 'SSESpecification', 'ResourcePolicy', 'WarmThroughput']

/**
 * Returns undefined unless the file is a definition or a list of them. `asItems` is the file as a source of items,
 * because these may describe tables too. Errors: FileProblem, and those of the file system.
 */
export async function definitionsIn(
  path: string,
  { encoding, list }: Choices,
  asItems?: Source,
): Promise<Source[] | undefined> {
  for await (const outlines of walkJson(windowOn(path, encoding), outlinesOf)) {
    const hasOthers = outlines.some(({ others }) => others.length > 0)
    const sources: Source[] = []
    try {
      for (const outline of outlines) sources.push(sourceOf(path, () => definitionOf(outline)))
    } catch (error) {
      if (asItems && hasOthers && error instanceof FileProblem && outlines.every(({ wrapper }) => !wrapper))
        return undefined
      throw error
    }
    const members = outlines[0]?.names.filter(name => outlines.every(({ names }) => names.includes(name))) ?? []
    const alternative = asItems && { source: asItems, members, hasOthers }
    const bytes = (asItems?.parts[0]?.bytes ?? 0) / sources.length
    return sources.map((source, index): Source => {
      const chosen = itemListOf(outlines[index]!, source.definition!.table, list)
      const skipped = outlines[index]!.others.filter(({ name, isList }) => !isList || name !== chosen)
      const notes = [
        ...(source.notes ?? []),
        ...skippedMembers(
          skipped.map(({ name }) => name),
          source.table,
        ),
      ]
      const open = async (options: ReadOptions, onBytes: (count: number) => void) => ({
        entries: walkJson(windowOn(path, encoding, onBytes), json =>
          itemsOf(json, index, outlines[index]!.wrapper, chosen!, options),
        ),
      })
      return { ...source, notes, alternative, parts: chosen === undefined ? [] : [{ path, bytes, open }] }
    })
  }
  return undefined
}

/** Errors: FileProblem, and those of the file system. */
export async function readDefinitionFile(path: string, encoding?: string): Promise<Source> {
  const sources = await definitionsIn(path, { encoding })
  if (sources?.length === 1) return sources[0]!
  throw malformed()
}

function definitionOf({ table, wrapper, extras }: Outline): { definition: TableDefinition; notes?: string[] } {
  const { TimeToLiveSpecification: expiry, PointInTimeRecoverySpecification: recovery, ...dumped } = extras as Extras
  const settings = { ...dumped.settings }
  if (expiry && String(expiry.Enabled) !== 'false') settings.timeToLive = { AttributeName: expiry.AttributeName }
  if (String(recovery?.PointInTimeRecoveryEnabled) === 'true')
    settings.recovery = { RecoveryPeriodInDays: recovery!.RecoveryPeriodInDays }
  const input = table as CreateTableInput
  if (wrapper === 'table' || !(wrapper || table.TableStatus))
    return { definition: { table: input, settings, lateIndexes: dumped.lateIndexes?.map(String) } }
  // People also wrap the input of CreateTable, and shorten descriptions, so the members of both are read.
  const { BillingMode, StreamSpecification: stream } = input
  const described: TableDescription = {
    BillingModeSummary: table.TableStatus ? undefined : { BillingMode },
    ...input,
    StreamSpecification: stream && { ...stream, StreamEnabled: stream.StreamEnabled ?? Boolean(stream.StreamViewType) },
  }
  const given = INPUT_MEMBERS.filter(name => name in table && !(name === 'WarmThroughput' && isDescribed(table[name])))
  const complete = { ...createInputOf(described), ...Object.fromEntries(given.map(name => [name, table[name]])) }
  return { definition: { table: complete, settings }, notes: omissionsOf(described) }
}

/** DescribeTable shows a warm throughput for every table, with its status. */
function isDescribed(warmThroughput: unknown): boolean {
  return (warmThroughput as { Status?: string } | null)?.Status !== undefined
}

/** Returns the name of the list that holds the table's items. Errors: FileProblem. */
function itemListOf(
  { others }: Outline,
  { KeySchema }: CreateTableInput,
  list: string | undefined,
): string | undefined {
  const lists = others.filter(({ isList }) => isList)
  if (lists.some(({ name }) => name === list)) return list
  const filled = lists.filter(
    ({ name, first }) =>
      first && (ITEM_LIST.test(name) || first.wrapsItem || first.names.includes(KeySchema[0]!.AttributeName)),
  )
  const [one, other] = new Set(filled.map(({ name }) => name))
  if (other === undefined) return one
  const choice = `To choose one, use ${flagName('list', one!)}.`
  throw new FileProblem(undefined, `The definition has the lists ${quoted(one!)} and ${quoted(other)}. ${choice}`)
}

async function* itemsOf(
  json: JsonStream,
  index: number,
  wrapper: string | undefined,
  list: string,
  options: ReadOptions,
): AsyncGenerator<Entry> {
  const items = new JsonItems(json, options)
  async function* within(isInner: boolean): AsyncGenerator<Entry> {
    for await (const name of json.members()) {
      const next = await json.peek()
      if (next === '[' && name === list) yield* items.list()
      else if (next === '{' && name === wrapper && !isInner) yield* within(true)
      else await json.skip()
    }
  }
  let current = 0
  for await (const _ of objectsOf(json)) {
    if (current++ === index) return yield* within(false)
    await json.skip()
  }
}

/** Checks as much of a definition as the readers need. The server checks the rest. Errors: FileProblem. */
export function sourceOf(path: string, convert: () => { definition: TableDefinition; notes?: string[] }): Source {
  try {
    const { definition, notes } = convert()
    const { TableName, KeySchema, AttributeDefinitions } = definition.table
    const names = AttributeDefinitions.map(({ AttributeName, AttributeType }) =>
      typeof AttributeName === 'string' && ['S', 'N', 'B'].includes(AttributeType) ? AttributeName : null,
    )
    const hasKeys = KeySchema.length > 0 && KeySchema.every(key => names.includes(key.AttributeName))
    if (typeof TableName !== 'string' || !hasKeys || names.includes(null)) throw malformed()
    return { path, table: TableName, definition, notes, parts: [] }
  } catch (error) {
    // A member is missing or has another type.
    throw error instanceof TypeError ? malformed() : error
  }
}

function malformed(): FileProblem {
  return new FileProblem(
    undefined,
    'The definition of a table needs its name, its keys and their types S, N or B, in at most 1 MB.',
  )
}
