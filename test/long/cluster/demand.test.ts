/** Capacity and further nodes give partitions to tables and to the client tokens, in a cluster of real processes. */
import test from 'ava'
import { freePorts } from '../../../scripts/cluster/ports.ts'
import { TavolaCluster } from '../../../scripts/cluster/tavola.ts'
import { clusterMetadata } from '../../../scripts/harness/cluster-metadata.ts'
import { waitFor } from '../../../scripts/harness/wait.ts'
import { leaderKey, tableKey, tokensKey } from '../../../server/cluster/state/records.ts'
import { DEFAULT_ACCOUNT } from '../../../server/data/model/account.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import { connect, makeTable } from '../../api/api.ts'
import { tempFolder } from '../../helpers/temp.ts'

const REALM = { account: DEFAULT_ACCOUNT, region: 'us-east-1' }

test('tables and client tokens spread over the nodes, and no transaction fails or is applied twice', async t => {
  t.timeout(300_000)
  const options = { port: await freePorts(60), folder: await tempFolder(t), servers: 1, patienceMs: 120_000 }
  const cluster = await TavolaCluster.prepare(options)
  t.teardown(() => cluster.spare.stop().then(() => cluster.stop()))
  await cluster.start()
  const metadata = clusterMetadata(cluster.etcd.urls)
  t.teardown(() => metadata.close())
  const { db, docs } = connect(cluster.endpoints[0]!)
  t.teardown(() => db.destroy())
  const read = async (key: string) => JSON.parse((await metadata.get(key))?.value ?? '{}')
  const partitionsOf = async (key: string) => ((await read(key)) as TableRecord).partitions
  const isSpread = (key: string, nodes: number) => async () => {
    const leaders = await Promise.all((await partitionsOf(key)).map(async ({ id }) => (await read(leaderKey(id))).node))
    return leaders.length === nodes && new Set(leaders.filter(Boolean)).size >= 3
  }

  const TableName = await makeTable(db, { key: 'pk:S' })
  const warm = await makeTable(db, { key: 'pk:S', more: { WarmThroughput: { WriteUnitsPerSecond: 20_000 } } })
  const [plainKey, warmKey] = [tableKey(REALM, TableName), tableKey(REALM, warm)]
  t.deepEqual([(await partitionsOf(plainKey)).length, (await partitionsOf(warmKey)).length], [1, 3])

  const add = (n: number) => {
    const Update = {
      TableName,
      Key: { pk: `k${n % 20}` },
      UpdateExpression: 'ADD n :one',
      ExpressionAttributeValues: { ':one': 1 },
    }
    return docs.transactWrite({ ClientRequestToken: `token ${n}`, TransactItems: [{ Update }] })
  }
  let [count, isOver] = [1, false]
  await add(0)
  t.is((await partitionsOf(tokensKey(REALM))).length, 3)
  const adding = (async () => {
    while (!isOver) await add(count++)
  })()
  await cluster.spare.start()
  await db.updateTable({ TableName, WarmThroughput: { ReadUnitsPerSecond: 15_000 } })
  for (const key of [plainKey, warmKey, tokensKey(REALM)])
    await Promise.race([adding, waitFor(`${key} spreads`, isSpread(key, 4))])
  isOver = true
  await adding

  for (let n = 0; n < count; n += Math.ceil(count / 40)) await add(n)
  const { Items } = await docs.scan({ TableName, ConsistentRead: true })
  t.is(
    Items!.reduce((sum, { n }) => sum + n, 0),
    count,
  )
  const other = { Put: { TableName: warm, Item: { pk: 'other' } } }
  await t.throwsAsync(docs.transactWrite({ ClientRequestToken: 'token 0', TransactItems: [other] }), {
    name: 'IdempotentParameterMismatchException',
  })
})
