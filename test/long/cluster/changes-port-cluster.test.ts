/** A consumer of the port continues while a real cluster loses servers and splits its table. */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect, nanos } from '@nats-io/transport-node'
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { waitFor, waitForSuccess } from '../../../scripts/harness/wait.ts'
import {
  clientsOf,
  dbOf,
  KEYS,
  keyIn,
  loginOf,
  numbered,
  streamedTable,
  streamOf,
  write,
} from '../../changes/port/site.ts'
import { makeTempFolder } from '../../helpers/temp.ts'

const ORDERS = streamOf('orders')
const ITEMS = 10

type Change = { dynamodb: { NewImage: { n: { N: string } } } }

test('no change is missed or out of order after a split, and the loss of an API server and a NATS server', async t => {
  t.timeout(400_000)
  const [folder, port] = [await makeTempFolder(), await freePorts(62)]
  const [TAVOLA_CREDENTIALS, TAVOLA_ENCRYPTION_KEY_FILE] = [join(folder.path, 'keys'), join(folder.path, 'key')]
  await writeFile(TAVOLA_CREDENTIALS, JSON.stringify({ accessKeys: KEYS }))
  await writeFile(TAVOLA_ENCRYPTION_KEY_FILE, randomBytes(32).toString('base64'))
  const environment = { TAVOLA_CREDENTIALS, TAVOLA_ENCRYPTION_KEY_FILE, TAVOLA_CHANGES_ENCRYPT: 'yes' }
  const cluster = await TavolaCluster.prepare({
    port,
    folder: folder.path,
    environment,
    changesPort: port + 60,
  })
  const { servers, storage, etcd, nats } = cluster
  t.teardown(async () => {
    for (const each of [...servers, ...storage, ...etcd.members, ...nats!.servers]) await each.kill()
    await folder.remove()
  })
  await cluster.start()
  const db = dbOf(cluster.endpoints[1]!, 'shop')
  await waitForSuccess('the server answers', () => db.listTables({}))
  await streamedTable(db, 'orders')
  const ports = [`127.0.0.1:${port + 60}`, `127.0.0.1:${port + 61}`]
  const connection = await connect({ servers: ports, noRandomize: true, ...loginOf('shop') })
  t.teardown(() => connection.close())
  const { consumer } = await clientsOf(connection)

  // These changes fill several rounds, whose statuses NATS sends before the replicated deliveries.
  const keys = numbered(20)
  await streamedTable(db, 'large')
  await write(db, 'large', keys, 'x'.repeat(20_000))
  const large = await waitForSuccess('the consumer exists', () => consumer(streamOf('large')))
  await waitFor('all changes are published', async () => (await large.info()).num_pending === keys.length)
  const fetched = await Array.fromAsync(await large.fetch({ max_messages: keys.length, expires: 20_000 }))
  t.deepEqual(fetched.map(keyIn).sort(), keys.toSorted())

  const settings = { max_ack_pending: 1, ack_wait: nanos(2000) }
  const mine = await waitForSuccess('the consumer exists', () => consumer(ORDERS, 'mine', settings))
  const [seen, subjects] = [new Set<number>(), new Set<string>()]
  await mine.consume({
    callback(message) {
      seen.add(Number(message.json<Change>().dynamodb.NewImage.n.N))
      subjects.add(message.subject)
      message.ack()
    },
  })
  let written = 0
  async function writeAndRead(): Promise<void> {
    for (const end = written + 2 * ITEMS; written < end; written++) {
      const Item = { pk: { S: `item ${written % ITEMS}` }, n: { N: `${written}` } }
      await waitForSuccess('a write succeeds', () => db.putItem({ TableName: 'orders', Item }))
    }
    await waitFor(`${written} changes have arrived`, () => seen.size === written)
  }

  await writeAndRead()
  await db.updateTable({ TableName: 'orders', WarmThroughput: { ReadUnitsPerSecond: 15_000 } })
  await waitFor('the changes come from the children', () => writeAndRead().then(() => subjects.size > 2))
  await servers[0]!.kill()
  await writeAndRead()
  const direct = await clientsOf(await connect({ servers: nats!.urls }))
  const { cluster: group } = await direct.manager.consumers.info(ORDERS, 'team~mine')
  await direct.connection.close()
  await nats!.servers.find(({ name }) => name === group!.leader)!.kill()
  await writeAndRead()
  for (const numbers of Map.groupBy(seen, n => n % ITEMS).values())
    t.deepEqual(
      numbers,
      numbers.toSorted((a, b) => a - b),
    )
})
