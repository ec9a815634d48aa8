/** Separates the definitions of tables in a JSON file from its other members, which may be lists of any length. */
import { ENVELOPE, unwrapped } from '../../../data/item-files/json-items.ts'
import { isJsonObject, type Json, JsonNumber } from '../../../data/item-files/json-parser.ts'
import type { JsonStream } from '../../../data/item-files/json-stream.ts'

/** A member that is no part of the definition. For a list, `first` describes its first element if that is an object. */
export type OtherMember = { name: string; isList: boolean; first?: { names: string[]; wrapsItem: boolean } }

/** `table` has the members of the table, and `wrapper` names the member that held them. `extras` stood beside or in it. */
export type Outline = {
  table: Record<string, unknown>
  wrapper?: string
  extras: Record<string, unknown>
  others: OtherMember[]
  /** The names of the object's own members. */
  names: string[]
}

const WRAPPERS = ['Table', 'TableDescription', 'table']
const EXTRAS = ['settings', 'lateIndexes', 'TimeToLiveSpecification', 'PointInTimeRecoverySpecification']
/** The members of CreateTable's input and of a table's description. */
const TABLE_MEMBERS = `
  TableName AttributeDefinitions KeySchema LocalSecondaryIndexes GlobalSecondaryIndexes VectorIndexes BillingMode
  ProvisionedThroughput OnDemandThroughput WarmThroughput StreamSpecification SSESpecification Tags TableClass
  DeletionProtectionEnabled ResourcePolicy GlobalTableSourceArn GlobalTableSettingsReplicationMode
  TableStatus TableArn TableId CreationDateTime TableSizeBytes ItemCount BillingModeSummary TableClassSummary
  SSEDescription LatestStreamLabel LatestStreamArn GlobalTableVersion Replicas GlobalTableWitnesses
  MultiRegionConsistency RestoreSummary ArchivalSummary DisassociationProtectionEnabled`
  .trim()
  .split(/\s+/)
/** A file with more than this outside its other members' values is not one of definitions. */
const MAX_LENGTH = 1024 * 1024

class NoDefinition extends Error {}

/** Stops at the file's value, or at each element if that is an array. The caller must consume it. */
export async function* objectsOf(json: JsonStream): AsyncGenerator<unknown> {
  if ((await json.peek()) === '[') yield* json.elements()
  else yield
}

/** Yields one list with all outlines, or nothing unless the file is a definition or a list of them. Errors: FileProblem. */
export async function* outlinesOf(json: JsonStream): AsyncGenerator<Outline[]> {
  const outlines: Outline[] = []
  let length = 0
  /** Returns a copy, which does not keep the file's text in memory. */
  function kept<T>(value: Json | object): T {
    const text = JSON.stringify(value, (_, each) => (each instanceof JsonNumber ? Number(each.text) : each))
    length += text.length
    if (length > MAX_LENGTH) throw new NoDefinition()
    return JSON.parse(text)
  }
  async function readMembers(outline: Outline, isInner: boolean): Promise<void> {
    const members: Outline['table'] = {}
    for await (const member of json.members()) {
      const name = kept<string>(member)
      if (!isInner) outline.names.push(name)
      if (!isInner && !outline.wrapper && WRAPPERS.includes(name) && (await json.peek()) === '{') {
        outline.wrapper = name
        await readMembers(outline, true)
      } else if (TABLE_MEMBERS.includes(name)) members[name] = kept(await json.value())
      else if (EXTRAS.includes(name)) outline.extras[name] = kept(await json.value())
      else if (ENVELOPE.has(name)) await json.skip()
      else outline.others.push(kept(await otherMember(json, name)))
    }
    if (isInner || !outline.wrapper) outline.table = members
    else outline.others.push(...Object.keys(members).map(name => ({ name, isList: false })))
  }
  try {
    for await (const _ of objectsOf(json)) {
      if ((await json.peek()) !== '{') return
      const outline: Outline = { table: {}, extras: {}, others: [], names: [] }
      await readMembers(outline, false)
      if (!Array.isArray(outline.table.KeySchema)) return
      outlines.push(outline)
    }
  } catch (error) {
    if (error instanceof NoDefinition) return
    throw error
  }
  if ((await json.peek()) === undefined) yield outlines
}

async function otherMember(json: JsonStream, name: string): Promise<OtherMember> {
  const member: OtherMember = { name, isList: (await json.peek()) === '[' }
  let count = 0
  if (!member.isList) await json.skip()
  else
    for await (const _ of json.elements()) {
      const first = count++ === 0 ? await json.value() : await json.skip()
      if (first && isJsonObject(first))
        member.first = { names: Object.keys(first), wrapsItem: Boolean(unwrapped(first)) }
    }
  return member
}
