/**
 * Writes items without overwriting other clients' changes. The conditions use `Expected`, because an expression is
 * limited to 4 KB and could not cover an item with many attributes.
 */
import { keyNames, keyOf } from '../model/schema.ts'
import type { ApiRequest, Item, ItemPage, Table, Value } from '../model/types.ts'
import { attribute, changedNames, columnsOf } from '../model/values.ts'
import { type Client, ignoring } from './client.ts'

export async function getItem(client: Client, { TableName }: Table, Key: Item): Promise<Item | undefined> {
  return (await client.call<{ Item?: Item }>('GetItem', { TableName, Key, ConsistentRead: true })).Item
}

/** Returns false if a different item has the key. An equal one may come from an attempt whose answer was lost. */
export async function createItem(client: Client, table: Table, Item: Item): Promise<boolean> {
  const input = { TableName: table.TableName, Item, Expected: expected({}, keyNames(table)) }
  if (await write(client, 'PutItem', input)) return true
  const current = await getItem(client, table, keyOf(table, Item)!).catch(ignoring('AccessDeniedException'))
  return current !== undefined && changedNames(Item, current).length === 0
}

/**
 * Returns false if the item is gone, or has changed and lacks the edits. Only edited attributes are written, so those
 * that others added stay.
 */
export async function updateItem(client: Client, table: Table, original: Item, edited: Item): Promise<boolean> {
  const changed = changedNames(original, edited)
  if (keyNames(table).some(name => changed.includes(name)))
    throw new Error('The key of an item cannot change. Duplicate the item instead.')
  const updates = changed.map(name => {
    const Value = attribute(edited, name)
    return [name, { Action: Value ? 'PUT' : 'DELETE', Value }]
  })
  const input = {
    TableName: table.TableName,
    Key: keyOf(table, original)!,
    AttributeUpdates: Object.fromEntries(updates),
    Expected: expected(original, columnsOf([original, edited])),
  }
  if (changed.length > 0 && (await write(client, 'UpdateItem', input))) return true
  const current = await getItem(client, table, input.Key)
  return current !== undefined && !changedNames(edited, current).some(name => changed.includes(name))
}

/**
 * Sets one attribute, and returns its stored value. The result is undefined if the item is gone, or if the attribute
 * differs from the one in `seen`.
 */
export async function updateAttribute(
  client: Client,
  table: Table,
  seen: Item,
  name: string,
  Value: Value,
): Promise<Value | undefined> {
  const response = await client
    .call<{ Attributes?: Item }>('UpdateItem', {
      TableName: table.TableName,
      Key: keyOf(table, seen),
      AttributeUpdates: { [name]: { Action: 'PUT', Value } },
      Expected: expected(seen, [...keyNames(table), name]),
      ReturnValues: 'UPDATED_NEW',
    })
    .catch(ignoring('ConditionalCheckFailedException'))
  return response && (attribute(response.Attributes ?? {}, name) ?? Value)
}

/**
 * Returns false if the item has changed. No condition can detect added attributes, so the item is read first. If
 * `original` is only a part of the item, other attributes do not count.
 */
export async function deleteItem(client: Client, table: Table, original: Item, isWhole = true): Promise<boolean> {
  const Key = keyOf(table, original)!
  const current = await getItem(client, table, Key)
  if (!current) return true
  if (changedNames(original, current).some(name => isWhole || attribute(original, name))) return false
  return write(client, 'DeleteItem', {
    TableName: table.TableName,
    Key,
    Expected: expected(original, Object.keys(original)),
  })
}

/** Returns undefined if time to live is off, or if the key may not ask. */
export async function timeToLiveAttribute(client: Client, { TableName }: Table): Promise<string | undefined> {
  type Response = { TimeToLiveDescription: { TimeToLiveStatus: string; AttributeName?: string } }
  const response = await client.call<Response>('DescribeTimeToLive', { TableName }).catch(() => undefined)
  const { TimeToLiveStatus = '', AttributeName } = response?.TimeToLiveDescription ?? {}
  return TimeToLiveStatus.startsWith('ENABL') ? AttributeName : undefined
}

/** Returns the request for the page after `page`, or undefined at the end. */
export function nextRequest({ operation, input }: ApiRequest, page: ItemPage): ApiRequest | undefined {
  const [name, token] =
    operation === 'ExecuteStatement' ? ['NextToken', page.NextToken] : ['ExclusiveStartKey', page.LastEvaluatedKey]
  return token ? { operation, input: { ...input, [name]: token } } : undefined
}

function expected(item: Item, names: string[]): object {
  return Object.fromEntries(
    names.map(name => {
      const Value = attribute(item, name)
      return [name, Value ? { Value } : { Exists: false }]
    }),
  )
}

async function write(client: Client, operation: string, input: object): Promise<boolean> {
  return (await client.call(operation, input).catch(ignoring('ConditionalCheckFailedException'))) !== undefined
}
