/** Finds tables at an endpoint, reads their definitions, and creates tables from definitions. */

import { poll } from '../../base/async/retry.ts'
import { keepAliveClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import { BACKOFF, type Endpoint, hasCode } from './endpoint.ts'
import { type CreateTableInput, createInputOf, omissionsOf, type TableDescription } from './table-definition.ts'
import { readSettings, type TableSettings } from './table-settings.ts'

/** Everything that is needed to create a table again. It can be stored as JSON. */
export type TableDefinition = {
  table: CreateTableInput
  settings: TableSettings
  hasInsights?: boolean
  /** The names of the indexes that refuse some of the items, and must therefore be added after them. */
  lateIndexes?: string[]
}

/** DescribeTable is eventually consistent, so a table that was just created may be missing a few times. */
const MISSING_ATTEMPTS = 8

/** Resolves with undefined if there is no such table. */
export async function findTable(endpoint: Endpoint, TableName: string): Promise<TableDescription | undefined> {
  try {
    const { Table } = await endpoint.call<{ Table?: TableDescription }>('DescribeTable', { TableName })
    if (!Table?.KeySchema) throw new FatalError(`The server at ${endpoint.url} does not answer like DynamoDB.`)
    return Table
  } catch (error) {
    if (hasCode(error, 'ResourceNotFoundException')) return undefined
    throw error
  }
}

export async function describeTable(endpoint: Endpoint, name: string): Promise<TableDescription> {
  const table = await findTable(endpoint, name)
  if (!table) throw new FatalError(`There is no table ${name} at ${endpoint.url}.`)
  return table
}

/** `problems` has a sentence for each part of the table that the definition lacks. */
export async function readDefinition(
  endpoint: Endpoint,
  table: TableDescription,
): Promise<{ definition: TableDefinition; problems: string[] }> {
  const { settings, problems } = await readSettings(endpoint, table)
  return { definition: { table: createInputOf(table), settings }, problems: [...omissionsOf(table), ...problems] }
}

/**
 * Creates the table unless one of its name exists, and waits until it can be written. An existing table is not changed
 * or compared. Call `applySettings` afterwards, best after the items are written.
 */
export async function createTable(
  endpoint: Endpoint,
  input: CreateTableInput,
): Promise<{ table: TableDescription; isNew: boolean }> {
  let isNew = true
  let mayHaveCreated = false
  try {
    await endpoint.call('CreateTable', input, { onUnknownOutcome: () => (mayHaveCreated = true) })
  } catch (error) {
    if (!hasCode(error, 'ResourceInUseException')) throw error
    isNew = mayHaveCreated
  }
  return { table: await waitForTable(endpoint, input.TableName), isNew }
}

/** Waits until the table exists and `isReady` accepts it. By default, it must be ready for writes. */
export async function waitForTable(
  endpoint: Endpoint,
  name: string,
  isReady = (table: TableDescription) => table.TableStatus !== 'CREATING',
): Promise<TableDescription> {
  let attempts = 0
  return (await poll(keepAliveClock, BACKOFF, async () => {
    const table = await (++attempts < MISSING_ATTEMPTS ? findTable : describeTable)(endpoint, name)
    if (table?.TableStatus === 'DELETING')
      throw new FatalError(`The table ${name} at ${endpoint.url} is being deleted.`)
    return table && isReady(table) ? table : undefined
  }))!
}

export async function isEmpty(endpoint: Endpoint, TableName: string): Promise<boolean> {
  await waitForTable(endpoint, TableName)
  let page: { Items?: Item[]; LastEvaluatedKey?: Item } = {}
  do {
    const input = { TableName, Limit: 1, ConsistentRead: true, ExclusiveStartKey: page.LastEvaluatedKey }
    page = await endpoint.call('Scan', input)
  } while (page.Items!.length === 0 && page.LastEvaluatedKey)
  return page.Items!.length === 0
}
