/**
 * Starts a MongoDB replica set of three members with default settings, and loads a collection. A write is answered when
 * a majority has it in its journal. Reads go to the primary and see only such writes.
 */
import { spawnSync } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { Server } from '../../scripts/cluster/process.ts'
import { waitFor } from '../../scripts/harness/wait.ts'
import type { Request } from '../disk/contestant.ts'
import {
  anyPlace,
  below,
  type Dataset,
  itemsOf,
  itemText,
  KEY_PREFIX,
  NEW_KEYS,
  newPlace,
  QUERY_ITEMS,
  TABLE,
} from '../disk/dataset.ts'
import { anyAssignee, anyTwoTickets, TICKET_TABLE, TICKETS } from '../disk/tickets.ts'
import { drop, makeFolder } from '../process.ts'
import { generateCalls } from './calls.ts'
import { type Client, type Collection, type Driver, loadDriver, type Session } from './mongodb-driver.ts'
import type { Running } from './turn.ts'

type Place = [collection: number, sk: number]

const MEMBERS = 3
const SET = 'bench'
const GUARANTEES = 'w=majority&journal=true&readConcernLevel=majority'
const LOAD_BATCH = 1000
/** These reads fill the pool, and let V8 compile the driver. */
const WARMING_READS = 3000

export function isInstalled(mongod: string): boolean {
  return spawnSync(mongod, ['--version']).status === 0
}

export async function startMongo(mongod: string, dataset: Dataset, connections: number): Promise<Running> {
  const driver = await loadDriver()
  const folder = await makeFolder()
  const first = await freePorts(MEMBERS)
  const ports = Array.from({ length: MEMBERS }, (_, i) => first + i)
  const servers = await Promise.all(ports.map(port => startMember(driver, mongod, folder, port)))
  const hosts = ports.map(port => `127.0.0.1:${port}`)
  // Only the first member can be elected, so the roles are known.
  const members = hosts.map((host, i) => ({ _id: i, host, priority: i === 0 ? 1 : 0 }))
  await command(driver, first, { replSetInitiate: { _id: SET, members } })
  for (const port of ports)
    await waitFor('the replica set', async () => {
      const { isWritablePrimary, secondary } = await command(driver, port, { hello: 1 })
      return port === first ? isWritablePrimary : secondary
    })

  // The pool is opened in advance, so that no turn pays for new connections.
  const pool = `minPoolSize=${connections}&maxPoolSize=${connections}`
  const client = new driver.MongoClient(`mongodb://${hosts}/bench?replicaSet=${SET}&${GUARANTEES}&${pool}`)
  await load(client.db().collection(TABLE), dataset, () => ({}))
  const calls = callsOf(client, dataset)
  await Promise.all(Array.from({ length: WARMING_READS }, calls['consistent GetItem']!))
  const pids = servers.map(({ pid }) => pid!)
  return {
    roles: () => ({ primary: pids.slice(0, 1), secondaries: pids.slice(1) }),
    fillTickets: () => fillTickets(client),
    offer(traffic) {
      const stop = generateCalls(traffic, request => calls[request]!(), nameOf)
      return sleep(1000, stop)
    },
    async stop() {
      await client.close()
      await Promise.all(servers.map(server => server.kill()))
      await drop(folder)
    },
  }
}

async function startMember(driver: Driver, mongod: string, parent: string, port: number): Promise<Server> {
  const data = join(parent, String(port))
  await mkdir(data)
  const server = new Server({
    name: 'mongod',
    command: [
      mongod,
      `--replSet=${SET}`,
      `--dbpath=${data}`,
      `--port=${port}`,
      '--bind_ip=127.0.0.1',
      '--nounixsocket',
    ],
    log: `${data}.log`,
    ready: async () => (await command(driver, port, { ping: 1 })).ok === 1,
  })
  await server.start()
  return server
}

/** Sends an administrative command to one member. */
function command({ MongoClient }: Driver, port: number, body: object): Promise<Record<string, unknown>> {
  const client = new MongoClient(`mongodb://127.0.0.1:${port}/?directConnection=true`)
  const answer = client.db('admin').command(body)
  return answer.finally(() => client.close())
}

/** The whole key is in `_id`, so that a collection needs one index, as in the other databases. */
function idOf(pk: string, sk: number): string {
  return `${pk}/${String(sk).padStart(10, '0')}`
}

function keyOf([collection, sk]: Place): { _id: string } {
  return { _id: idOf(`${KEY_PREFIX}${collection}`, sk) }
}

async function load(collection: Collection, dataset: Dataset, more: () => object): Promise<void> {
  const documents: object[] = []
  for (const { pk, sk, text } of itemsOf(dataset)) {
    documents.push({ _id: idOf(pk, sk), item: text, ...more() })
    if (documents.length === LOAD_BATCH) await collection.insertMany(documents.splice(0))
  }
  if (documents.length > 0) await collection.insertMany(documents)
}

/** With these images, a change stream has the old and the new version of each document. */
async function fillTickets(client: Client): Promise<void> {
  const tickets = await client.db().createCollection(TICKET_TABLE, { changeStreamPreAndPostImages: { enabled: true } })
  await tickets.createIndex({ assignee: 1, _id: 1 })
  await load(tickets, TICKETS, () => ({ assignee: anyAssignee(), revision: 1 }))
}

function callsOf(client: Client, dataset: Dataset): Partial<Record<Request, () => Promise<unknown>>> {
  const items = client.db().collection(TABLE)
  const tickets = client.db().collection(TICKET_TABLE)

  async function get(collection: Collection, place: Place): Promise<void> {
    if (!(await collection.findOne(keyOf(place)))) throw new Error('items missing')
  }

  async function query(): Promise<void> {
    const [collection] = anyPlace(dataset)
    const range = { $gte: keyOf([collection, 0])._id, $lt: keyOf([collection, 2 * NEW_KEYS])._id }
    const found = await items.find({ _id: range }, { sort: { _id: 1 } }).toArray()
    if (found.length < QUERY_ITEMS) throw new Error('items missing')
  }

  function put(place: Place): Promise<unknown> {
    return items.replaceOne(keyOf(place), { item: itemText(dataset, ...place, below(NEW_KEYS)) }, { upsert: true })
  }

  function list(): Promise<unknown> {
    return tickets.find({ assignee: anyAssignee() }, { projection: { assignee: 1 }, limit: QUERY_ITEMS }).toArray()
  }

  function open(place: Place): Promise<unknown> {
    const item = itemText(TICKETS, ...place, below(NEW_KEYS))
    return tickets.insertOne({ ...keyOf(place), item, assignee: anyAssignee(), revision: 1 })
  }

  async function assign(place: Place, session?: Session): Promise<void> {
    const update = { $set: { assignee: anyAssignee() }, $inc: { revision: 1 } }
    const { matchedCount } = await tickets.updateOne({ ...keyOf(place), revision: { $gte: 1 } }, update, { session })
    if (matchedCount !== 1) throw new Error('items missing')
  }

  async function assignTwo(): Promise<void> {
    const session = client.startSession()
    try {
      session.startTransaction()
      for (const place of anyTwoTickets()) await assign(place, session)
      await session.commitTransaction()
    } finally {
      await session.endSession()
    }
  }

  return {
    'consistent GetItem': () => get(items, anyPlace(dataset)),
    Query: query,
    PutItem: () => put(anyPlace(dataset)),
    'new PutItem': () => put(newPlace(dataset)),
    'read ticket': () => get(tickets, anyPlace(TICKETS)),
    'list tickets': list,
    'open ticket': () => open(newPlace(TICKETS)),
    'assign ticket': () => assign(anyPlace(TICKETS)),
    'assign two tickets': assignTwo,
  }
}

function nameOf(error: Error & { codeName?: string }): string {
  return error.codeName ?? error.message
}
