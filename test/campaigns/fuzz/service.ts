/** Ordinary requests that set up and inspect the server during a campaign. */
import { readFile } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { serviceOf } from './stream-requests.ts'
import { TABLES } from './tables.ts'

type Answer = { [name: string]: unknown }
type Item = { [name: string]: { [type: string]: unknown } }
type Description = {
  TableName: string
  TableStatus: string
  KeySchema: { AttributeName: string }[]
  AttributeDefinitions: { AttributeName: string; AttributeType: string }[]
  LocalSecondaryIndexes?: IndexDescription[]
  GlobalSecondaryIndexes?: IndexDescription[]
}
type IndexDescription = { IndexName: string; IndexStatus?: string; KeySchema: { AttributeName: string }[] }

/** Calls an operation. Errors: it was refused; the message is the answer's body. */
export async function ask(endpoint: string, operation: string, input: object): Promise<Answer> {
  const headers = {
    'Content-Type': 'application/x-amz-json-1.0',
    'X-Amz-Target': `${serviceOf(operation)}.${operation}`,
    'X-Amz-Date': '20260101T000000Z',
    Authorization:
      'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
  }
  const response = await fetch(endpoint, { method: 'POST', headers, body: JSON.stringify(input) })
  const text = await response.text()
  if (response.status !== 200) throw new Error(`${operation} was refused: ${text}`)
  return JSON.parse(text) as Answer
}

export async function tableNames(endpoint: string): Promise<string[]> {
  const { TableNames, LastEvaluatedTableName } = await ask(endpoint, 'ListTables', {})
  if (LastEvaluatedTableName !== undefined) throw new Error('more than a hundred tables')
  return TableNames as string[]
}

/** Starts deleting the tables that mutated requests created with other names or keys. */
export async function removeStrays(endpoint: string): Promise<void> {
  for (const TableName of await tableNames(endpoint)) {
    // Tables that are busy, protected or already deleted are skipped in this round.
    if (await isOurs(endpoint, TableName).catch(() => true)) continue
    await ask(endpoint, 'UpdateTable', { TableName, DeletionProtectionEnabled: false }).catch(() => {})
    await ask(endpoint, 'DeleteTable', { TableName }).catch(() => {})
  }
}

async function isOurs(endpoint: string, TableName: string): Promise<boolean> {
  const ours = TABLES.find(table => table.name === TableName)
  if (ours === undefined) return false
  const { KeySchema, AttributeDefinitions } = await describe(endpoint, TableName)
  const types = new Map(AttributeDefinitions.map(({ AttributeName, AttributeType }) => [AttributeName, AttributeType]))
  return isDeepStrictEqual(
    KeySchema.map(({ AttributeName }) => [AttributeName, types.get(AttributeName)]),
    ours.key.map(({ name, type }) => [name, type]),
  )
}

async function describe(endpoint: string, TableName: string): Promise<Description> {
  return (await ask(endpoint, 'DescribeTable', { TableName })).Table as Description
}

/** Returns the resident memory of a process in MiB. */
export async function residentMemory(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8')
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)![1]) / 1024
}

/** Returns all items by table as canonical texts. It throws if an index differs from its table. */
export async function contents(endpoint: string): Promise<Map<string, string[]>> {
  const all = new Map<string, string[]>()
  for (const name of await tableNames(endpoint)) {
    const table = await atRest(endpoint, name)
    if (table === undefined) continue
    const items = await scan(endpoint, { TableName: name, ConsistentRead: true })
    all.set(name, items.map(canonical).sort())
    for (const index of [...(table.LocalSecondaryIndexes ?? []), ...(table.GlobalSecondaryIndexes ?? [])]) {
      await checkIndex(endpoint, table, index, items)
    }
  }
  return all
}

const SETTLING = { limitMs: 60_000, pauseMs: 50 }

/** Waits until the table is stable and returns its description, or undefined if it was deleted. */
async function atRest(endpoint: string, TableName: string): Promise<Description | undefined> {
  const look = async () =>
    (await tableNames(endpoint)).includes(TableName) ? describe(endpoint, TableName) : undefined
  const isActive = ({ TableStatus, GlobalSecondaryIndexes = [] }: Description) =>
    [TableStatus, ...GlobalSecondaryIndexes.map(index => index.IndexStatus)].every(status => status === 'ACTIVE')
  return waitFor(`the table ${TableName} is stable`, look, table => !table || isActive(table), SETTLING)
}

/** Checks that an index contains exactly the items with a complete and valid index key. */
async function checkIndex(endpoint: string, table: Description, index: IndexDescription, items: Item[]): Promise<void> {
  const wanted = index.KeySchema.map(element => element.AttributeName)
  const keyNames = [...new Set([...wanted, ...table.KeySchema.map(element => element.AttributeName)])]
  const keyOf = (item: Item) => canonical(Object.fromEntries(keyNames.map(name => [name, item[name]!])))
  const types = new Map(
    table.AttributeDefinitions.map(definition => [definition.AttributeName, definition.AttributeType]),
  )
  // Items older than the index may have invalid index keys.
  const isFit = (item: Item, name: string) =>
    Object.hasOwn(item, name) && Boolean((item[name] as { [type: string]: unknown })[types.get(name)!])
  const expected = items
    .filter(item => wanted.every(name => isFit(item, name)))
    .map(keyOf)
    .sort()
  const keys = async () =>
    (await scan(endpoint, { TableName: table.TableName, IndexName: index.IndexName })).map(keyOf).sort()
  const what = `the index ${index.IndexName} of ${table.TableName} has its ${expected.length} items`
  await waitFor(what, keys, found => isDeepStrictEqual(found, expected), SETTLING)
}

async function scan(endpoint: string, input: object): Promise<Item[]> {
  const items: Item[] = []
  let start: unknown
  do {
    const page = await ask(endpoint, 'Scan', { ...input, ...(start !== undefined && { ExclusiveStartKey: start }) })
    items.push(...(page.Items as Item[]))
    start = page.LastEvaluatedKey
  } while (start !== undefined)
  return items
}

/** The same text for the same item: attributes by name, members of sets in order. */
function canonical(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  )
}
