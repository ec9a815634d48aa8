/** Answers questions about a table's description. */
import type { Index, Item, KeyElement, KeyType, Table } from './types.ts'
import { attribute } from './values.ts'

export function indexesOf(table: Table): Index[] {
  return [...(table.GlobalSecondaryIndexes ?? []), ...(table.LocalSecondaryIndexes ?? [])]
}

export function keySchemaOf(table: Table, indexName: string | undefined): KeyElement[] {
  return (indexesOf(table).find(index => index.IndexName === indexName) ?? table).KeySchema
}

export function keyNames({ KeySchema }: Table | Index): string[] {
  return KeySchema.map(element => element.AttributeName)
}

export function keyType(table: Table, name: string): KeyType {
  return table.AttributeDefinitions.find(definition => definition.AttributeName === name)!.AttributeType
}

/** Returns undefined if the item lacks a key attribute. */
export function keyOf(table: Table, item: Item): Item | undefined {
  const entries = keyNames(table).map(name => [name, attribute(item, name)])
  return entries.every(([, value]) => value) ? Object.fromEntries(entries) : undefined
}

export function isOnDemand(table: Table): boolean {
  return table.BillingModeSummary?.BillingMode === 'PAY_PER_REQUEST'
}

export function isChanging(table: Table): boolean {
  const indexes = [...indexesOf(table), ...(table.VectorIndexes ?? [])]
  const states = [table.TableStatus, table.SSEDescription?.Status, ...indexes.map(index => index.IndexStatus)]
  return states.some(state => state?.endsWith('ING'))
}
