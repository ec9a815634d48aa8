/** A whole Tavola in the test's own process, on a free port. */

import { randomBytes, randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { DynamoDBClient, DynamoDBClientConfig } from '@aws-sdk/client-dynamodb'
import { type Logger, silent } from '../../server/base/logger.ts'
import type { RunningNode } from '../../server/main/common.ts'
import { type NodeOptions, startNode } from '../../server/main/embedded.ts'
import { awkwardObjects } from './awkward-objects.ts'
import { clientOf } from './clients.ts'
import { makeCluster } from './in-process-cluster.ts'
import { makeTempFolder } from './temp.ts'
import { serverTurnClock } from './turn-clock.ts'

export type TestNode = {
  endpoint: string
  /** Undefined if it runs in memory. */
  dataDir: string | undefined
  /** A client of the AWS SDK that does not retry, so that a test sees every answer. `close` ends it. */
  client(config?: DynamoDBClientConfig): DynamoDBClient
  /** Ends the node and its clients, and removes the data folder unless it was given. A second call waits for the first. */
  close(): Promise<void>
}

/** `start` runs the code of another version. */
export type TestNodeOptions = Partial<NodeOptions> & { inMemory?: boolean; logger?: Logger; start?: typeof startNode }

let keyFile: Promise<string> | undefined

/**
 * Starts a node on a temporary data folder, on `dataDir`, or in memory. Environment variables run the same tests in
 * other configurations: TAVOLA_TEST_PARTITIONS sets the partitions of new tables, TAVOLA_PROCESSES the number of
 * processes, TAVOLA_TEST_ROLES uses an API server with separate storage nodes, and TAVOLA_TEST_KEY encrypts all tables.
 * `npm test` sets TAVOLA_TEST_TURN_CLOCK. The other suites keep the system clock, with which a node measures its load.
 */
export async function startTestNode({ inMemory = false, ...options }: TestNodeOptions = {}): Promise<TestNode> {
  const folder = inMemory || options.dataDir !== undefined ? undefined : await makeTempFolder()
  const dataDir = inMemory ? undefined : (options.dataDir ?? folder!.path)
  const partitions = Number(process.env.TAVOLA_TEST_PARTITIONS ?? 1)
  const growth = { splitBytes: Number.POSITIVE_INFINITY, splitRate: 0 }
  const defaults = {
    host: '127.0.0.1',
    port: 0,
    partitions,
    region: 'us-east-1',
    logger: silent,
    aroundObjects: awkwardObjects(),
    encryptionKeyFile: process.env.TAVOLA_TEST_KEY && (await (keyFile ??= writeKeyFile())),
    ...growth,
  }
  const clients: DynamoDBClient[] = []
  try {
    const start = options.start ?? (isApart(options) ? startApart : startNode)
    const processes = options.processes ?? Number(process.env.TAVOLA_PROCESSES ?? 1)
    // Request processes receive the options as data, and have their own clocks.
    const clock = processes === 1 && process.env.TAVOLA_TEST_TURN_CLOCK ? serverTurnClock : undefined
    const node = await start({ ...defaults, clock, ...options, processes, dataDir })
    let closing: Promise<void> | undefined
    const close = async () => {
      for (const client of clients) client.destroy()
      await node.close()
      await folder?.remove()
    }
    return {
      endpoint: node.endpoint,
      dataDir,
      client(config) {
        const client = clientOf(node.endpoint, config)
        clients.push(client)
        return client
      },
      close: () => (closing ??= close()),
    }
  } catch (error) {
    await folder?.remove()
    throw error
  }
}

/** All nodes of a process share the key, because some tests start one node on the folder of another. */
async function writeKeyFile(): Promise<string> {
  const path = join(tmpdir(), `tavola-test-key-${randomUUID()}`)
  await writeFile(path, randomBytes(32).toString('base64'))
  process.once('exit', () => rmSync(path))
  return path
}

/** Only tests that need nothing but an endpoint can use separate storage nodes. */
function isApart({ dataDir, aroundLogs }: TestNodeOptions): boolean {
  return process.env.TAVOLA_TEST_ROLES !== undefined && dataDir === undefined && aroundLogs === undefined
}

async function startApart(options: NodeOptions): Promise<RunningNode> {
  const world = makeCluster(options.logger)
  const { region, encryptionKeyFile } = options
  await Promise.all(['one', 'two'].map(name => world.storage(name, { region, encryptionKeyFile })))
  // A test sees its own writes in global indexes.
  const { endpoint } = await world.server({ ...options, replicas: 1, indexWaitMs: 1000 })
  return { endpoint, close: world.close }
}
