/** Runs the handlers of item operations on a storage node in memory, without HTTP, so that faults can be injected. */

import { randomUUID } from 'node:crypto'
import { until } from '../../../scripts/harness/wait.ts'
import { silent } from '../../../server/base/logger.ts'
import type { Streams } from '../../../server/cluster/router/streams.ts'
import type { Database, Items } from '../../../server/cluster/state/database.ts'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { Item } from '../../../server/data/model/item.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { JsonText, type Operation } from '../../../server/gateway/operation.ts'
import { decode } from '../../../server/gateway/shape/decode.ts'
import { Telemetry } from '../../../server/telemetry/telemetry.ts'
import { Nodes } from '../../helpers/nodes.ts'

// biome-ignore lint/suspicious/noExplicitAny: answers are JSON, looked into by tests alone.
export type Json = any

export type Handlers = {
  /** Runs an operation, passing the request and response through JSON. */
  run(operation: Operation, request: object): Promise<Json>
  /** The code and message of what an operation throws. */
  refusal(operation: Operation, request: object): Promise<string>
  /** Errors to throw from accesses to an item, by the item's hash value. */
  faults: Map<string, Error>
  /** Returns how often handlers have yielded to the event loop so far. */
  yields(): number
  telemetry(): Promise<Telemetry>
  /** Added to the statistics of every table. */
  ballast: { bytes: number }
}

const teardowns: (() => unknown)[] = []

export async function stopHandlers(): Promise<void> {
  for (const teardown of teardowns.splice(0).reverse()) await teardown()
}

/** Starts a node with these tables. The test file must end it with `stopHandlers`. */
export function handlersOn(...records: TableRecord[]): Handlers {
  const faults = new Map<string, Error>()
  const ballast = { bytes: 0 }
  let yields = 0
  const soon = (task: () => void) => {
    yields += 1
    setImmediate(task)
  }
  const started = startDatabase(records, faults, ballast).then(parts => {
    const database = { ...parts, soon, now: Date.now, uuid: randomUUID }
    const telemetry = new Telemetry(database.tables, silent)
    const meter = telemetry.begin('Test', 'R', {})
    // Item operations do not read streams.
    const streams = undefined as unknown as Streams
    return {
      telemetry,
      call: { database, streams, region: 'us-east-1', account: '123456789012', requestId: 'R', meter },
    }
  })
  const telemetry = async () => (await started).telemetry
  const run = async (operation: Operation, request: object) => {
    const { call } = await started
    const input = decode(operation.input, JSON.parse(JSON.stringify(request)))
    const answer = await operation.handle(input, call)
    return JSON.parse(answer instanceof JsonText ? answer.text : JSON.stringify(answer))
  }
  const refusal = async (operation: Operation, request: object) => {
    try {
      await run(operation, request)
    } catch (error) {
      if (!(error instanceof DynamoError)) throw error
      return error.code === 'ValidationException' ? error.message : `${error.code}: ${error.message}`
    }
    return 'none'
  }
  return { run, refusal, faults, telemetry, ballast, yields: () => yields }
}

async function startDatabase(
  records: TableRecord[],
  faults: Handlers['faults'],
  ballast: Handlers['ballast'],
): Promise<Pick<Database, 'tables' | 'items' | 'transactions'>> {
  const owner = { teardown: (teardown: () => unknown) => void teardowns.push(teardown) }
  const options = { nodes: 1, replicas: 1, partitionsPerTable: 1, ttl: 600_000, indexWaitMs: 60_000 }
  const nodes = await Nodes.start(owner, options)
  owner.teardown(() => nodes.stop('n0'))
  const { catalog, router, transactions } = nodes
  for (const record of records) {
    await catalog.create({ ...record, status: 'CREATING' })
    await until(() => catalog.find(record.name)?.status === 'ACTIVE')
  }

  // The controller finishes every index, but handlers must see the statuses that the test has declared.
  const find = catalog.find.bind(catalog)
  catalog.find = name => {
    const table = find(name)
    const declared = records.find(record => record.name === name)?.globalIndexes
    return (
      table && {
        ...table,
        globalIndexes: table.globalIndexes.map((index, i) => ({ ...index, status: declared![i]!.status })),
      }
    )
  }
  const statistics = catalog.statistics.bind(catalog)
  catalog.statistics = async table => {
    const figures = await statistics(table)
    figures.table.bytes += ballast.bytes
    return figures
  }

  const items: Items = {
    search: router.search.bind(router),
    range: router.range.bind(router),
    together: router.together.bind(router),
    async get(table, key, isConsistent) {
      const image = await router.get(table, key, isConsistent)
      meetFault(faults, table, image && JSON.parse(image.json))
      return image
    },
    async write(table, command, ...rest) {
      meetFault(faults, table, command.kind === 'put' ? command.item : command.keyItem)
      return router.write(table, command, ...rest)
    },
  }
  return { tables: catalog, items, transactions }
}

function meetFault(faults: Map<string, Error>, table: TableRecord, item: Item | undefined): void {
  const fault = faults.get(item?.[table.keySchema[0]!.AttributeName]?.S ?? '')
  if (fault) throw fault
}
