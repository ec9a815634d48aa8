/** Reads a model of NoSQL Workbench: its tables, their global indexes, and the sample items of tables and facets. */
import { JsonItems } from '../../../data/item-files/json-items.ts'
import { type Json, JsonNumber } from '../../../data/item-files/json-parser.ts'
import type { JsonStream } from '../../../data/item-files/json-stream.ts'
import type { Entry, ReadOptions } from '../../../data/item-files/options.ts'
import type { AttributeDefinition, KeySchemaElement, ProjectionDefinition } from '../../../data/model/table.ts'
import { createInputOf, type TableDescription } from '../table-definition.ts'
import { walkJson, windowOn } from './bytes.ts'
import { sourceOf } from './definition-file.ts'
import { type Source, skippedMembers } from './source.ts'

type Keys = Record<'PartitionKey' | 'SortKey', AttributeDefinition | AttributeDefinition[] | undefined>
type Capacity = Pick<TableDescription, 'ProvisionedThroughput'> & {
  AutoScalingRead?: object
  AutoScalingWrite?: object
}
type Index = { IndexName: string; KeyAttributes: Keys; Projection?: ProjectionDefinition }
type Model = {
  TableName: string
  KeyAttributes: Keys
  GlobalSecondaryIndexes?: Index[]
  BillingMode?: 'PROVISIONED' | 'PAY_PER_REQUEST'
  ProvisionedCapacitySettings?: Capacity
}

const DEFINING = ['TableName', 'KeyAttributes', 'GlobalSecondaryIndexes', 'BillingMode', 'ProvisionedCapacitySettings']
/** These members only serve the editor of NoSQL Workbench. */
const EXPECTED = /^(ModelName|ModelMetadata|NonKeyAttributes|DataAccess|SampleDataFormats|FacetName|KeyAttributeAlias)$/
const MAX_SKIPPED = 1000

export function isWorkbenchModel(start: string): boolean {
  return /^\s*\{\s*"(ModelName|ModelMetadata|DataModel)"/.test(start) && /"DataModel"\s*:\s*\[/.test(start)
}

/** The file is read once for the definitions and once for each table, because they may follow the items. */
export async function readWorkbenchModel(path: string, bytes: number, encoding?: string): Promise<Source[]> {
  const sources: Source[] = []
  const skipped = new Set<string>()
  for await (const model of walkJson(windowOn(path, encoding), json => models(json, skipped))) {
    const index = sources.length
    const open = async (options: ReadOptions, onBytes: (count: number) => void) => ({
      entries: walkJson(windowOn(path, encoding, onBytes), json => itemsOf(json, index, options)),
    })
    sources.push({ ...sourceOf(path, () => definitionOf(model)), parts: [{ path, bytes, open }] })
  }
  sources[0]?.notes?.push(...skippedMembers([...skipped]))
  return sources
}

/** Stops at each table of the model. The caller must consume it. */
async function* tablesOf(json: JsonStream, skip = (_name: string) => json.skip()): AsyncGenerator<unknown> {
  for await (const name of json.members())
    if (name === 'DataModel') yield* json.elements()
    else await skip(name)
}

/** Adds the names of the members that are neither used nor expected to `skipped`. */
async function* models(json: JsonStream, skipped: Set<string>): AsyncGenerator<Model> {
  async function skip(name: string, holder?: 'table' | 'facet'): Promise<void> {
    const isList = (await json.peek()) === '['
    if (isList && name === 'TableFacets' && holder === 'table') {
      for await (const _ of json.elements()) for await (const inner of json.members()) await skip(inner, 'facet')
      return
    }
    const isExpected = EXPECTED.test(name) || (isList && name === 'TableData' && holder)
    if (!isExpected && skipped.size < MAX_SKIPPED) skipped.add(structuredClone(name.slice(0, 100)))
    await json.skip()
  }
  for await (const _ of tablesOf(json, skip)) {
    const members: Record<string, Json> = {}
    for await (const name of json.members())
      if (DEFINING.includes(name)) members[name] = await json.value()
      else await skip(name, 'table')
    yield JSON.parse(JSON.stringify(members, (_, value) => (value instanceof JsonNumber ? Number(value.text) : value)))
  }
}

async function* itemsOf(json: JsonStream, index: number, options: ReadOptions): AsyncGenerator<Entry> {
  const items = new JsonItems(json, { ...options, types: undefined, repairsValues: true })
  async function* within(isFacet: boolean): AsyncGenerator<Entry> {
    for await (const name of json.members()) {
      const isList = (await json.peek()) === '['
      if (isList && name === 'TableData') yield* items.list()
      else if (isList && name === 'TableFacets' && !isFacet) for await (const _ of json.elements()) yield* within(true)
      else await json.skip()
    }
  }
  let current = 0
  for await (const _ of tablesOf(json))
    if (current++ === index) yield* within(false)
    else await json.skip()
}

function definitionOf(model: Model) {
  const attributes = new Map<string, AttributeDefinition>()
  const schemaOf = ({ PartitionKey, SortKey }: Keys) =>
    (['HASH', 'RANGE'] as const).flatMap(KeyType =>
      [(KeyType === 'HASH' ? PartitionKey : SortKey) ?? []].flat().map(({ AttributeName, AttributeType }) => {
        attributes.set(AttributeName, { AttributeName, AttributeType })
        return { AttributeName, KeyType } satisfies KeySchemaElement
      }),
    )
  const { ProvisionedThroughput, AutoScalingRead, AutoScalingWrite } = model.ProvisionedCapacitySettings ?? {}
  const table = createInputOf({
    TableName: model.TableName,
    KeySchema: schemaOf(model.KeyAttributes),
    BillingModeSummary: { BillingMode: model.BillingMode },
    ProvisionedThroughput,
    GlobalSecondaryIndexes: model.GlobalSecondaryIndexes?.map(({ IndexName, KeyAttributes, Projection }) => ({
      IndexName,
      KeySchema: schemaOf(KeyAttributes),
      Projection: Projection ?? { ProjectionType: 'ALL' },
      ProvisionedThroughput,
    })),
    AttributeDefinitions: [...attributes.values()],
  })
  const isScaled = table.BillingMode === 'PROVISIONED' && (AutoScalingRead ?? AutoScalingWrite) !== undefined
  return { definition: { table, settings: {} }, notes: isScaled ? ['Auto scaling is left out.'] : [] }
}
