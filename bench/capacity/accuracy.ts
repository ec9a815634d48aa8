/** Compares admitted with provisioned throughput in a cluster of real processes, under three times too much load. */

import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../scripts/cluster/tavola.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import { ask, Connection, encodeRequest, Refusal } from '../client.ts'
import { drop, makeFolder } from '../process.ts'
import { table } from '../report.ts'
import { areActive } from '../table-status.ts'

const UNITS = 100
const OFFERED = 3 * UNITS
const CONNECTIONS = 60
const WARMUP_MS = 4000
const TableName = 'Accuracy'
const OPERATIONS = ['GetItem', 'PutItem'] as const

export async function measureAccuracy(seconds: number, processes: string): Promise<void> {
  const [port, folder] = [await freePorts(60), await makeFolder()]
  const environment = { TAVOLA_ENFORCE_CAPACITY: 'yes', TAVOLA_BURST_SECONDS: '1', TAVOLA_PROCESSES: processes }
  const shape = { servers: 3, storageNodes: 1, partitions: 4, log: 'etcd' as const }
  const cluster = await TavolaCluster.prepare({ ...shape, port, folder, environment, patienceMs: 120_000 })
  const clients = new Clients([port, port + 1, port + 2])
  try {
    await cluster.start()
    await createTable(port)
    const running = clients.run()
    // Until requests are throttled, the table is still spending saved units.
    await waitFor('reads and writes are throttled', () => clients.throttled.size === OPERATIONS.length)
    await sleep(WARMUP_MS)
    await clients.measure('three', seconds)
    clients.ports.pop()
    await Promise.all([cluster.servers[2]!.stop('SIGKILL'), clients.measure('three, one killed at the start', seconds)])
    await clients.measure('two', seconds)
    clients.ports.pop()
    await Promise.all([cluster.servers[1]!.stop(), sleep(2000)])
    await clients.measure('one', seconds)
    clients.ports.pop()
    await running
    console.log(table(['Servers', 'Reads admitted', 'Writes admitted'], clients.lines))
    console.log(`\nOther failures, including the connections to the killed server: ${JSON.stringify(clients.failures)}`)
  } finally {
    await cluster.stop()
    await drop(folder)
  }
}

async function createTable(port: number): Promise<void> {
  await ask(port, 'CreateTable', {
    TableName,
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'N' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    ProvisionedThroughput: { ReadCapacityUnits: UNITS, WriteCapacityUnits: UNITS },
  })
  await areActive(port, [TableName])
}

/** Sends requests of one unit each. Like clients behind a load balancer, it moves on when a server is removed. */
class Clients {
  readonly lines: string[][] = []
  readonly ports: number[]
  readonly throttled = new Set<string>()
  readonly failures: Record<string, number> = {}
  #admitted = { GetItem: 0, PutItem: 0 }
  #key = 0

  constructor(ports: number[]) {
    this.ports = ports
  }

  /** Resolves when no server is left. */
  run(): Promise<unknown> {
    return Promise.all(OPERATIONS.flatMap(each => Array.from({ length: CONNECTIONS }, (_, i) => this.#client(each, i))))
  }

  async measure(name: string, seconds: number): Promise<void> {
    this.#admitted = { GetItem: 0, PutItem: 0 }
    const start = performance.now()
    await sleep(seconds * 1000)
    const provisioned = (UNITS * (performance.now() - start)) / 1000
    const shares = OPERATIONS.map(each => `${((100 * this.#admitted[each]) / provisioned).toFixed(1)} %`)
    this.lines.push([name, ...shares])
  }

  #failed(error: Error): void {
    const name = error instanceof Refusal ? error.code : error.message
    this.failures[name] = (this.failures[name] ?? 0) + 1
  }

  async #client(operation: (typeof OPERATIONS)[number], index: number): Promise<void> {
    await sleep((1000 * index) / OFFERED)
    while (this.ports.length > 0) {
      const port = this.ports[index % this.ports.length]!
      const connection = await Connection.open(port)
      while (this.ports.includes(port)) {
        const pause = sleep((1000 * CONNECTIONS) / OFFERED)
        const key = { pk: { N: String(this.#key++) } }
        const body = operation === 'GetItem' ? { Key: key, ConsistentRead: true } : { Item: key }
        try {
          await connection.send(encodeRequest(port, operation, { TableName, ...body }))
          this.#admitted[operation] += 1
        } catch (error) {
          if (error instanceof Refusal && error.code === 'ProvisionedThroughputExceededException')
            this.throttled.add(operation)
          else this.#failed(error as Error)
        }
        await pause
      }
      connection.close()
    }
  }
}
