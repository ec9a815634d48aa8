import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { until } from '../../scripts/harness/wait.ts'
import { forEachAtOnce } from '../../server/base/async/concurrency.ts'
import { askJson, NEIGHBOUR_KEY } from '../client.ts'
import { POD_ENVIRONMENT } from '../pod.ts'
import { PORTS, startSite } from '../site.ts'
import { BATCH, definitionOf, indexesOn } from '../workload.ts'
import { INDEXED_TABLE, ITEMS, itemOf, QUIET_TABLE, STREAMED_TABLE, WRITTEN_TABLES } from './floods.ts'

/** `ports` are those of the two API servers. */
export type Installation = {
  ports: number[]
  /** The servers have their NATS ports only if there is a streamed table. */
  changesPorts: number[]
  storeFolders: string[]
  partitionsOf(table: string): Promise<string[]>
  lostLeases(): Promise<number>
  stop(): Promise<void>
}

/** This demand gives a table a partition on each node. */
export const SPREAD = { WarmThroughput: { WriteUnitsPerSecond: 12_000 } }

const PATIENCE_MS = 180_000

/**
 * `more` has the numbers of items of further tables, which replace those of the floods `tables` and `indexed`. They have
 * one partition, and the others three.
 */
export async function startInstallation(
  checkout: string | undefined,
  more: Record<string, number> = {},
): Promise<Installation> {
  const hasChangesPorts = STREAMED_TABLE in more
  const environment = {
    ...POD_ENVIRONMENT,
    TAVOLA_ENFORCE_CAPACITY: 'yes',
    ...(hasChangesPorts && { TAVOLA_CHANGES_ENCRYPT: 'yes' }),
    // A flood would otherwise change the number of partitions.
    TAVOLA_SPLIT_RATE: '0',
  }
  const hasMore = Object.keys(more).length > 0
  const main = checkout && resolve(checkout, 'bin/tavola.js')
  const setup = { storageNodes: 3, partitions: hasMore ? 1 : 3, servers: 2, main, environment, hasChangesPorts }
  const { port, folder, cluster, table, stop } = await startSite(setup)
  const filled = { ...ITEMS, ...more }
  const written = hasMore ? WRITTEN_TABLES.slice(0, 1) : [INDEXED_TABLE, ...WRITTEN_TABLES]
  await forEachAtOnce([...Object.keys(filled), ...written], 4, name => create(port, name, hasMore && !(name in more)))
  for (const [name, items] of Object.entries(filled)) await fill(port, name, items)
  return {
    ports: cluster.endpoints.map(endpoint => Number(new URL(endpoint).port)),
    changesPorts: hasChangesPorts ? [port + PORTS, port + PORTS + 1] : [],
    storeFolders: cluster.storage.map(({ name }) => join(folder, name, 'partitions')),
    partitionsOf: async name => (await table(name)).partitions.map(({ id }) => id),
    async lostLeases() {
      const logs = await Promise.all([...cluster.storage, ...cluster.servers].map(({ log }) => readFile(log, 'utf8')))
      return logs.join().split('the etcd lease has expired').length - 1
    },
    stop,
  }
}

function askAsOwner(port: number, table: string, operation: string, body: object) {
  return askJson(port, operation, body, table === QUIET_TABLE ? NEIGHBOUR_KEY : undefined)
}

async function create(port: number, TableName: string, isSpread: boolean): Promise<void> {
  const indexed = TableName === INDEXED_TABLE ? ['owner', 'state'] : []
  await askAsOwner(port, TableName, 'CreateTable', {
    ...definitionOf(TableName, { pk: 'S' }, indexesOn(indexed)),
    ...(isSpread && SPREAD),
    ...((indexed.length > 0 || TableName === STREAMED_TABLE) && {
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    }),
  })
  const describe = () => askAsOwner(port, TableName, 'DescribeTable', { TableName })
  await until(async () => (await describe()).Table.TableStatus === 'ACTIVE', PATIENCE_MS)
}

async function fill(port: number, table: string, items: number): Promise<void> {
  const starts = Array.from({ length: items / BATCH }, (_, i) => i * BATCH)
  await forEachAtOnce(starts, 8, async start => {
    let RequestItems = {
      [table]: Array.from({ length: BATCH }, (_, i) => ({ PutRequest: { Item: itemOf(start + i) } })),
    }
    while (RequestItems[table])
      RequestItems = (await askAsOwner(port, table, 'BatchWriteItem', { RequestItems })).UnprocessedItems
  })
}
