/**
 * Runs in a team's pod, and answers the commands of `workload-protocol.ts`. The load and its checks are those of the
 * fault campaign: registers with an index and a stream, and a bank's transactions. This adds TTL, backups and splits.
 */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'
import { DynamoDB, paginateScan, waitUntilTableExists, waitUntilTableNotExists } from '@aws-sdk/client-dynamodb'
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams'
import { randomOf } from '../../../scripts/harness/random.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import { type Api, STREAMS, TABLE } from '../crash/api.ts'
import { apiBy, type Client } from '../faults/clients.ts'
import { Load } from '../faults/load.ts'
import { CREATE, hashOf, keyOf } from '../faults/table.ts'
import { Tally } from '../faults/tally.ts'
import { Verifier } from '../faults/verifier.ts'
import { shardsOf } from '../streams/consumer.ts'
import { all, LEDGER } from '../transactions/bank.ts'
import { Teller } from '../transactions/teller.ts'
import { type Answers, type Reply, SPLIT_BYTES } from './workload-protocol.ts'

const PACE_MS = 1000
const RECOVERY_MS = 120_000
const SLOWLY = { pauseMs: 1000 }
const BALLAST_ITEMS = 8
/** The ballast of a split lies in one of this many ranges of hashes. A wide range might belong to two partitions. */
const RANGES = 16_384
/** Consecutive splits are this many ranges apart. */
const STRIDE = 10_125
const TableName = TABLE

if (!process.env.AWS_ENDPOINT_URL_DYNAMODB) throw new Error('The Secret of the AccessKey has no endpoint.')
const seed = Number(process.argv[2])
// These are the settings that docs/use/timeouts.md advises.
const settings = {
  maxAttempts: 10,
  requestHandler: { connectionTimeout: 3000, requestTimeout: 10_000, throwOnRequestTimeout: true },
}
let mostAttempts = 0
const db = countingAttempts(new DynamoDB(settings))
const WAITER = { client: db, minDelay: 1, maxDelay: 2, maxWaitTime: 300 }
const client: Client = { server: 'the Service', dynamodb: db, once: new DynamoDB({ ...settings, maxAttempts: 1 }) }
const streams = countingAttempts(new DynamoDBStreams(settings) as unknown as DynamoDB)
const itemsApi = apiBy({ ...client, once: db }, new Tally())
const streamsApi = apiBy({ ...client, dynamodb: streams }, new Tally())
const api: Api = async (operation, input) =>
  STREAMS.includes(operation) ? withEpochSeconds(await streamsApi(operation, input)) : itemsApi(operation, input)

const tellers = [0, 1].map(i => new Teller(randomOf(seed, i)))
const verifier = await Verifier.through([client], api, tellers)
await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true } })
await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } })

let steps = 0
let splits = 0
let running: { load: Load; backup: string } | undefined
const temporaryName = () => `Temporary${steps}`

const COMMANDS: { [Command in keyof Answers]: () => Promise<Answers[Command]> } = {
  async begin() {
    steps += 1
    mostAttempts = 0
    const expires = { N: `${Math.ceil(Date.now() / 1000) + 10}` }
    await db.putItem({ TableName, Item: { ...keyOf('expiring'), expires } })
    const backup = await startBackup()
    const load = new Load({ prefix: `s${steps}`, seed: seed + steps, clients: [client], tellers, paceMs: PACE_MS })
    running = { load, backup }
    await load.recovered(RECOVERY_MS)
    return null
  },

  async recovered() {
    assert(running, 'no load is running')
    await running.load.recovered(RECOVERY_MS)
    return null
  },

  async end() {
    assert(running, 'no load is running')
    const { load, backup } = running
    await load.recovered(RECOVERY_MS)
    await untilAvailable(backup)
    const expiring = () => db.getItem({ TableName, Key: keyOf('expiring'), ConsistentRead: true })
    await waitFor('the item has expired', expiring, ({ Item }) => !Item, SLOWLY)
    await load.stop()
    await verifier.verify(load)
    // The data stays the same size, so that only the steps cause splits.
    await db.deleteBackup({ BackupArn: backup })
    for (const { id } of await all(api, LEDGER)) await api('DeleteItem', { TableName: LEDGER, Key: { id } })
    const { requests, failures, slowestMs } = load.tally
    const afterRetries = [...failures].filter(([cause]) => !cause.endsWith('asked once'))
    return { requests, slowestMs, mostAttempts, failures: afterRetries.map(([cause, count]) => `${count} ${cause}`) }
  },

  async split() {
    const range = (STRIDE * ++splits) % RANGES
    const keys: string[] = []
    for (let i = 0; keys.length < BALLAST_ITEMS; i++)
      if (Math.floor((hashOf(`ballast ${i}`) * RANGES) / 2 ** 32) === range) keys.push(`ballast ${i}`)
    const stream = (await db.describeTable({ TableName })).Table!.LatestStreamArn!
    const countShards = async () => (await shardsOf(api, stream)).length
    const before = await countShards()
    await putBallast(TableName, keys)
    await waitFor('the stream has new shards', countShards, count => count > before, SLOWLY)
    for (const key of keys) await db.deleteItem({ TableName, Key: keyOf(key) })
    return null
  },

  async createTemporary() {
    const TableName = temporaryName()
    // The partitions of a table with a stream would remain for a day after its deletion.
    await db.createTable({ ...CREATE, TableName, StreamSpecification: undefined })
    await waitUntilTableExists(WAITER, { TableName })
    await putBallast(
      TableName,
      Array.from({ length: BALLAST_ITEMS }, (_, i) => `ballast ${i}`),
    )
    return TableName
  },

  async deleteTemporary() {
    await db.deleteTable({ TableName: temporaryName() })
    await waitUntilTableNotExists(WAITER, { TableName: temporaryName() })
    return null
  },

  async restore() {
    const BackupArn = await startBackup()
    await untilAvailable(BackupArn)
    await db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Restored' })
    await waitUntilTableExists(WAITER, { TableName: 'Restored' })
    assert.deepEqual(await itemsOf('Restored'), await itemsOf(TableName))
    return null
  },
}

const reply = (message: Reply) => console.log(JSON.stringify(message))
reply({ answer: null })
for await (const command of createInterface({ input: process.stdin })) {
  await COMMANDS[command as keyof Answers]().then(
    answer => reply({ answer }),
    error => reply({ error: error.stack }),
  )
}
process.exit()

/** Makes a client keep `mostAttempts` up to date. */
function countingAttempts(client: DynamoDB): DynamoDB {
  // The stack is built for each request, and this step runs in each of its attempts.
  client.middlewareStack.add(
    next => {
      let attempts = 0
      return request => {
        mostAttempts = Math.max(mostAttempts, ++attempts)
        return next(request)
      }
    },
    { step: 'deserialize' },
  )
  return client
}

/** Together, the items have 1.5 times the size of a full partition. */
async function putBallast(TableName: string, keys: string[]): Promise<void> {
  const data = { S: randomBytes((0.75 * SPLIT_BYTES) / keys.length).toString('hex') }
  for (const key of keys) await db.putItem({ TableName, Item: { ...keyOf(key), data } })
}

/** A table refuses a backup while it is being split. */
async function startBackup(): Promise<string> {
  const create = () => db.createBackup({ TableName, BackupName: `step-${steps}` })
  const retries = (error: unknown) => (error as Error).name === 'TableInUseException'
  return (await waitForSuccess('a backup starts', create, { ...SLOWLY, retries })).BackupDetails!.BackupArn!
}

async function untilAvailable(BackupArn: string): Promise<void> {
  const describe = async () => (await db.describeBackup({ BackupArn })).BackupDescription!.BackupDetails!
  await waitFor('the backup is available', describe, ({ BackupStatus }) => BackupStatus === 'AVAILABLE', SLOWLY)
}

async function itemsOf(TableName: string): Promise<Map<string, object>> {
  const items = new Map<string, object>()
  for await (const { Items = [] } of paginateScan({ client: db }, { TableName, ConsistentRead: true }))
    for (const item of Items) items.set(item.pk!.S!, item)
  return items
}

/** The checks expect times as they are on the wire, but the SDK makes dates of them. */
function withEpochSeconds<T>(answer: T): T {
  const toSeconds = function (this: Record<string, unknown>, key: string, value: unknown) {
    const original = this[key]
    return original instanceof Date ? original.getTime() / 1000 : value
  }
  return JSON.parse(JSON.stringify(answer, toSeconds))
}
