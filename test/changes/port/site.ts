/** One NATS server, and one Tavola process with the port and the keys of two accounts. */
import { createHmac } from 'node:crypto'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import { AckPolicy, type ConsumerConfig, jetstream, jetstreamManager } from '@nats-io/jetstream'
import { type ConnectionOptions, connect, type NatsConnection } from '@nats-io/transport-node'
import type { ExecutionContext } from 'ava'
import { binariesHere } from '../../../scripts/cluster/binaries.ts'
import { NatsCluster } from '../../../scripts/cluster/nats.ts'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { spawnTavola } from '../../../scripts/harness/process.ts'
import type { AuditEntry } from '../../../server/gateway/access/audit/audit-log.ts'
import { active } from '../../api/api.ts'
import { clientOf, RETRYING } from '../../helpers/clients.ts'
import { makeTempFolder } from '../../helpers/temp.ts'

export const [SHOP, BANK] = ['111111111111', '222222222222']

export const allow = (Resource: string | string[], more = {}) => ({
  Version: '2012-10-17',
  Statement: [{ Effect: 'Allow', Action: 'dynamodb:*', Resource, ...more }],
})

export const keyOf = (accessKeyId: string, account: string, more = {}) => ({
  ...{ accessKeyId, secretAccessKey: `secret of ${accessKeyId}`, account, policy: allow('*') },
  ...more,
})

export const KEYS = [keyOf('shop', SHOP), keyOf('bank', BANK)]

export const streamOf = (table: string, account = SHOP) => `tavola-changes-${account}-${table}`

export function loginOf(user: string) {
  return { user, pass: createHmac('sha256', `secret of ${user}`).update('tavola-nats').digest('hex') }
}

export function dbOf(endpoint: string, accessKeyId: string): DynamoDB {
  return clientOf(endpoint, { ...RETRYING, credentials: { accessKeyId, secretAccessKey: `secret of ${accessKeyId}` } })
}

export async function startSite(t: ExecutionContext, args: string[] = [], env?: NodeJS.ProcessEnv) {
  t.timeout(180_000)
  const [folder, port] = [await makeTempFolder(), await freePorts(4)]
  const at = (name: string) => join(folder.path, name)
  const nats = new NatsCluster({
    binary: binariesHere().nats,
    folder: at('nats'),
    port: port + 1,
    servers: 1,
    sync: '2m',
  })
  const closing: (() => unknown)[] = [() => folder.remove(), () => nats.stop('SIGKILL')]
  t.teardown(async () => {
    for (const close of closing.reverse()) await close()
  })
  const setKeys = async (accessKeys: object[]) => {
    await writeFile(at('next.json'), JSON.stringify({ accessKeys }))
    await rename(at('next.json'), at('keys.json'))
  }
  await Promise.all([nats.start(), setKeys(KEYS)])
  const own = { 'data-dir': at('data'), nats: nats.urls[0], credentials: at('keys.json'), 'audit-log': at('audit') }
  const flags = Object.entries({ ...own, 'changes-port': port }).map(([name, value]) => `--${name}=${value}`)
  const start = async (more = args) => {
    const started = await spawnTavola([...flags, ...more], { env })
    closing.push(() => started.kill('SIGKILL'))
    return started
  }
  const open = async (options: ConnectionOptions) => {
    const connection = await connect({ servers: `127.0.0.1:${port}`, reconnect: false, ...options })
    closing.push(() => connection.close())
    return clientsOf(connection)
  }
  const tavola = await start()
  return {
    ...{ tavola, start, port, nats, setKeys, open, at },
    shop: dbOf(tavola.endpoint, 'shop'),
    bank: dbOf(tavola.endpoint, 'bank'),
    as: (user: string, options = {}) => open({ ...loginOf(user), ...options }),
    direct: () => open({ servers: nats.urls }),
    async audit(): Promise<AuditEntry[]> {
      const lines = (await readFile(at('audit'), 'utf8')).split('\n').slice(0, -1)
      return lines.map(line => JSON.parse(line)).filter(({ operation }) => operation.startsWith('Nats'))
    },
  }
}

export async function clientsOf(connection: NatsConnection) {
  const [js, manager] = [jetstream(connection), await jetstreamManager(connection)]
  async function consumer(stream: string, name = 'mine', config: Partial<ConsumerConfig> = {}) {
    await manager.consumers.add(stream, { durable_name: name, ack_policy: AckPolicy.Explicit, ...config })
    return js.consumers.get(stream, name)
  }
  return { connection, js, manager, consumer }
}

/** Returns the ARN of the table's stream. */
export async function streamedTable(db: DynamoDB, TableName: string, more = {}): Promise<string> {
  const { TableDescription } = await db.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    ...more,
  })
  await active(db, TableName)
  return TableDescription!.LatestStreamArn!
}

export async function write(db: DynamoDB, table: string, keys: string[], text = 'text'): Promise<void> {
  for (let i = 0; i < keys.length; i += 25) {
    const puts = keys.slice(i, i + 25).map(S => ({ PutRequest: { Item: { pk: { S }, text: { S: text } } } }))
    await db.batchWriteItem({ RequestItems: { [table]: puts } })
  }
}

export const numbered = (count: number) => Array.from({ length: count }, (_, i) => `item ${i}`)

export function keyIn(message: { json<T>(): T }): string {
  return message.json<{ dynamodb: { Keys: { pk: { S: string } } } }>().dynamodb.Keys.pk.S
}
