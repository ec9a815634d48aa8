/**
 * Freezes a release at a moment when it is splitting a table, building an index, and waiting for an append that NATS
 * then stores. It reads the release's records in etcd, which can no longer change their form.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { allowTimeout, until, untilSuccess } from '../../../scripts/harness/wait.ts'
import { clientOf } from '../../helpers/clients.ts'
import type { Site } from './site.ts'
import { active, GROUP, type Item, indexOf, itemOf } from './tables.ts'

type StoredTable = {
  name: string
  partitions: { id: string }[]
  globalIndexes: { name: string; status: string }[]
  resharding?: { phase: string }
}

export type Tables = {
  /** This table splits after `grow`. */
  growing: string
  grow(): Promise<void>
  /** This table gets an index. */
  indexed: string
  /** Nobody else writes to this table. */
  quiet: string
}

export type Moment = {
  /** The phase of the split, and the number of partitions without it. */
  split: { phase: string; partitions: number }
  index: string
  /** This item of the quiet table is in the log, and no store has applied it. */
  logged: Item
}

const ATTEMPTS = 4
/** No other entry of the quiet table is nearly as large. */
const LOGGED_BYTES = 40_000
/** A write reaches the socket of NATS within this time, or the attempt is repeated. */
const SENDING_MS = 700
const STORING_MS = 4000

/** Leaves the API servers and storage nodes frozen. */
export async function freezeDuringWork(site: Site, tables: Tables): Promise<Moment> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const moment = await tryToFreeze(site, tables, `added-${attempt}`)
    if (moment) return moment
    for (const process of site.processes) process.resume()
    await active(site.db, tables.indexed)
  }
  throw new Error(`In ${ATTEMPTS} attempts, the split or the index build had ended, or the log lacked the last write.`)
}

async function tryToFreeze(site: Site, tables: Tables, index: string): Promise<Moment | undefined> {
  const { db, cluster, processes } = site
  const stored = async (table: string) => (await site.records<StoredTable>('tables/')).find(t => t.name === table)!
  const phase = async () => (await stored(tables.growing)).resharding?.phase
  const logs = (await stored(tables.quiet)).partitions.map(({ id }) => id)
  await Promise.all([
    tables.grow(),
    (async () => {
      await until(phase)
      const GlobalSecondaryIndexUpdates = [{ Create: indexOf(index) }]
      await db.updateTable({ TableName: tables.indexed, AttributeDefinitions: [GROUP], GlobalSecondaryIndexUpdates })
    })(),
  ])
  await until(async () => (await phase()) !== 'making')

  // Without NATS, neither job can go on, and no entry is acknowledged or applied.
  for (const server of cluster.nats!.servers) server.freeze()
  const logged = itemOf('logged', LOGGED_BYTES)
  const put = clientOf(cluster.endpoints[0]!).putItem({ TableName: tables.quiet, Item: logged })
  await Promise.race([Promise.allSettled([put]), sleep(SENDING_MS)])
  for (const process of processes) process.freeze()
  for (const server of cluster.nats!.servers) server.resume()

  const isLogged = await untilSuccess(() => endsWithLargeEntry(site, logs), STORING_MS).catch(allowTimeout)
  const { resharding, partitions } = await stored(tables.growing)
  const { status } = (await stored(tables.indexed)).globalIndexes.find(({ name }) => name === index)!
  if (!isLogged || !resharding || status !== 'CREATING') return undefined
  return { split: { phase: resharding.phase, partitions: partitions.length }, index, logged }
}

/** In every release, the subject of a log contains the id of its partition. */
async function endsWithLargeEntry({ cluster }: Site, logs: string[]): Promise<boolean> {
  const connection = await connect({ servers: cluster.nats!.urls })
  try {
    const { streams } = await jetstreamManager(connection)
    for await (const stream of streams.names()) {
      const { subjects = {} } = (await streams.info(stream, { subjects_filter: '>' })).state
      for (const subject of Object.keys(subjects).filter(subject => logs.some(log => subject.includes(log)))) {
        const message = await streams.getMessage(stream, { last_by_subj: subject })
        if (message && message.data.length > LOGGED_BYTES / 2) return true
      }
    }
    return false
  } finally {
    await connection.close()
  }
}
