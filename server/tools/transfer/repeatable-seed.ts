/** The seed of a server for tests. It reads its files once, so that every reset gives the same state. */
import { FatalError } from '../../base/fatal-error.ts'
import type { Item } from '../../data/model/item.ts'
import type { ApiHandler } from '../../gateway/http/message.ts'
import { BatchWriter } from './batch-writer.ts'
import type { CallOptions, Endpoint } from './endpoint.ts'
import { keyOf, keyText } from './item-key.ts'
import { scanTable } from './parallel-scan.ts'
import { internalEndpoint, loadSeed, type SeedOptions } from './seed.ts'
import type { TableDescription } from './table-definition.ts'
import { readSettings } from './table-settings.ts'
import { waitForTable } from './tables.ts'

type Change = { operation: string; input: object | string; options?: CallOptions }

/** `items` has the items by the text of their keys. */
type SeededTable = { table: TableDescription; hasHistory: boolean; items: Map<string, Item> }

const READ = /^(Describe|List|Get|Scan)/

export class RepeatableSeed {
  readonly #options: SeedOptions
  #endpoint: Endpoint | undefined
  #changes: Change[] | undefined
  readonly #seeded: SeededTable[] = []

  constructor(options: SeedOptions) {
    this.#options = options
  }

  /** Fills a new database. Errors: FatalError. */
  readonly seed = async (api: ApiHandler): Promise<void> => {
    const endpoint = internalEndpoint(api)
    this.#endpoint = endpoint
    if (this.#changes) return replay(endpoint, this.#changes)
    this.#changes = await record(endpoint, this.#options)
    for (const { operation, input } of this.#changes)
      if (operation === 'CreateTable')
        this.#seeded.push(await readSeeded(endpoint, (input as TableDescription).TableName))
  }

  /** Resolves with false, and changes nothing, if a stream or a recovery archive would still show the writes. */
  readonly restoreItems = async (): Promise<boolean> => {
    if (this.#seeded.some(({ hasHistory }) => hasHistory)) return false
    await Promise.all(this.#seeded.map(seeded => restore(this.#endpoint!, seeded)))
    return true
  }
}

async function record(endpoint: Endpoint, seed: SeedOptions): Promise<Change[]> {
  const changes: Change[] = []
  const call = async <T>(operation: string, input: object | string, options?: CallOptions) => {
    const output = await endpoint.call<T>(operation, input, options)
    if (!READ.test(operation)) changes.push({ operation, input, options })
    return output
  }
  await loadSeed({ ...endpoint, call }, seed)
  return changes
}

async function replay(endpoint: Endpoint, changes: Change[]): Promise<void> {
  type Output = { TableDescription?: TableDescription; UnprocessedItems?: object }
  for (const { operation, input, options } of changes) {
    const { TableDescription, UnprocessedItems = {} } = await endpoint.call<Output>(operation, input, options)
    if (Object.keys(UnprocessedItems).length > 0) throw new FatalError('The seed could not be written again.')
    if (TableDescription) await waitForTable(endpoint, TableDescription.TableName)
  }
}

async function readSeeded(endpoint: Endpoint, name: string): Promise<SeededTable> {
  const table = await waitForTable(endpoint, name)
  const { settings } = await readSettings(endpoint, table, ['recovery'])
  const hasHistory = table.LatestStreamArn !== undefined || settings.recovery !== undefined
  return { table, hasHistory, items: await readItems(endpoint, table) }
}

async function restore(endpoint: Endpoint, { table, items }: SeededTable): Promise<void> {
  const present = await readItems(endpoint, table)
  const writer = new BatchWriter(endpoint, { table })
  for (const [key, item] of present) if (!items.has(key)) await writer.delete(keyOf(table.KeySchema, item))
  for (const [key, item] of items) if (JSON.stringify(present.get(key)) !== JSON.stringify(item)) await writer.put(item)
  await writer.flush()
}

async function readItems(endpoint: Endpoint, { TableName, KeySchema }: TableDescription): Promise<Map<string, Item>> {
  const items = new Map<string, Item>()
  await scanTable(endpoint, { table: TableName, segments: 1 }, page => {
    for (const item of page.items) items.set(keyText(KeySchema, item), item)
  })
  return items
}
