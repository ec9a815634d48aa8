/** Creates and loads the benchmarks' tables through DynamoDB's API. */
import { ask, type Endpoint, type Request, sendAll } from '../client.ts'
import { areActive } from '../table-status.ts'
import { BATCH, type BenchTable, createTable } from '../workload.ts'
import { type Dataset, itemsOf, LARGE, LARGE_TABLE, TABLE } from './dataset.ts'
import { ASSIGNEE_INDEX, TICKET_TABLE, TICKETS, ticketText } from './tickets.ts'

type Items = Iterable<{ text: string }>

export const LOAD_CONNECTIONS = 16
/** A batch ends at this size, because many large ones at once would be refused for lack of memory. */
const BATCH_CHARACTERS = 500_000

/** Creates the table, with a stream if there is a `viewType`, and loads it. */
export async function fill(endpoint: Endpoint, dataset: Dataset, viewType?: BenchTable['viewType']): Promise<void> {
  await createAndLoad(endpoint, TABLE, createTable({ name: TABLE, ...dataset, viewType }), itemsOf(dataset))
}

export async function fillTickets(endpoint: Endpoint): Promise<void> {
  const table = { name: TICKET_TABLE, ...TICKETS, viewType: 'NEW_AND_OLD_IMAGES' }
  const definition = createTable(table, { [ASSIGNEE_INDEX]: { assignee: 'N' } }, 'KEYS_ONLY')
  const items = Array.from(itemsOf(TICKETS), ({ text }) => ({ text: ticketText(text) }))
  await createAndLoad(endpoint, TICKET_TABLE, definition, items)
}

export async function fillLarge(endpoint: Endpoint): Promise<void> {
  await createAndLoad(endpoint, LARGE_TABLE, createTable({ name: LARGE_TABLE, ...LARGE }), itemsOf(LARGE))
}

async function createAndLoad(endpoint: Endpoint, name: string, definition: object, items: Items): Promise<void> {
  await ask(endpoint, 'CreateTable', definition)
  await areActive(endpoint, [name])
  await sendAll(endpoint, LOAD_CONNECTIONS, batchesOf(name, items))
}

function* batchesOf(name: string, items: Items): Iterable<Request> {
  const puts: string[] = []
  const batch = (): Request => ['BatchWriteItem', `{"RequestItems":{"${name}":[${puts.splice(0)}]}}`]
  for (const { text } of items) {
    puts.push(`{"PutRequest":{"Item":${text}}}`)
    if (puts.length === BATCH || puts.length * text.length >= BATCH_CHARACTERS) yield batch()
  }
  if (puts.length > 0) yield batch()
}
