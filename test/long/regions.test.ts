/** Tests `tableReplicas` between the releases of two clusters. Run it with `npm run suite -- regions`. */
import { isDeepStrictEqual } from 'node:util'
import test from 'ava'
import { waitFor } from '../../scripts/harness/wait.ts'
import { KEYS } from '../chart/installation.ts'
import { Region, TEAM } from '../chart/region.ts'
import { runAsServer } from '../chart/script-pod.ts'
import { makeTempFolder } from '../helpers/temp.ts'

const TableName = 'orders'
const ID = `${TEAM}/${TableName}`
const [EAST, WEST] = ['us-east-1', 'eu-west-1']
const REPLICATING = { type: 'ReplicationDegraded', status: 'False', reason: 'Replicating' }
const SETTINGS = {
  attributeDefinitions: [...KEYS.attributeDefinitions, { attributeName: 'writer', attributeType: 'S' }],
  globalSecondaryIndexes: [
    {
      indexName: 'by-writer',
      keySchema: [{ attributeName: 'writer', keyType: 'HASH' }],
      projection: { projectionType: 'ALL' },
    },
  ],
}

let folder: Awaited<ReturnType<typeof makeTempFolder>>
let east: Region
let west: Region
/** The region that has last written each item. */
const writers: Record<string, string> = {}

async function put(region: Region, id: string): Promise<void> {
  await region.db.putItem({ TableName, Item: { id: { S: id }, writer: { S: region.name } } })
  writers[id] = region.name
}

async function remove(region: Region, id: string): Promise<void> {
  await region.db.deleteItem({ TableName, Key: { id: { S: id } } })
  delete writers[id]
}

async function read({ db }: Region, IndexName?: string): Promise<Record<string, string>> {
  const { Items } = await db.scan({ TableName, IndexName, ConsistentRead: !IndexName })
  return Object.fromEntries(Items!.map(({ id, writer }) => [id!.S, writer!.S]))
}

async function converged(): Promise<void> {
  for (const region of [east, west])
    await waitFor(`${region.name} has all writes`, async () => isDeepStrictEqual(await read(region), writers))
}

/** Applies the manifest, and waits until the operator has seen it. */
async function apply(spec: object, region = east): Promise<void> {
  await region.tavola.apply('Table', ID, { ...KEYS, deletionPolicy: 'Delete', ...spec })
  const { metadata } = await resource(region)
  await waitFor(
    'the operator has seen the spec',
    async () => (await resource(region)).status?.observedGeneration >= metadata.generation,
  )
}

const resource = async (region: Region) => JSON.parse(await region.kubectl(`get table ${TableName} -n ${TEAM} -o json`))
const resources = (region: Region) => region.kubectl('get tables -A -o name')
const hasTable = async ({ db }: Region) => (await db.listTables()).TableNames!.includes(TableName)

function gone(region: Region): Promise<boolean> {
  return waitFor(
    `${region.name} has neither the table nor a resource`,
    async () => !(await hasTable(region)) && !(await resources(region)),
  )
}

test.before(async () => {
  folder = await makeTempFolder()
  east = new Region(EAST, folder.path)
  west = new Region(WEST, folder.path)
  // One after the other, because two clusters that start at once are too much for two cores.
  for (const region of [east, west]) await region.start()
  await Promise.all([east.link(west), west.link(east)])
  await apply({})
  await east.tavola.condition('Table', ID)
  for (let i = 0; i < 50; i++) await put(east, `old-${i}`)
})

test.after.always(async () => {
  await Promise.all([east?.stop(), west?.stop()])
  await folder?.remove()
})

test.serial('a peer that does not know this region is reported, and the table keeps serving', async t => {
  await east.addPeer(west)
  await apply({ tableReplicas: [{ regionName: WEST }] })
  const { message } = await east.tavola.condition('Table', ID, { status: 'False', reason: 'PeerUnavailable' })
  t.log(message)
  t.regex(message, /eu-west-1.*--peers/)
  await put(east, 'alone')
  t.false(await hasTable(west))
})

test.serial('the replica is created when the peer is ready, and has all items when the Table is ready', async t => {
  await west.addPeer(east)
  await east.tavola.condition('Table', ID)
  t.deepEqual(await read(west), writers)
  t.deepEqual((await resource(east)).status.tableReplicas, [{ regionName: WEST, replicaStatus: 'ACTIVE' }])
  await east.tavola.condition('Table', ID, REPLICATING)
  t.regex(await runAsServer(east.tavola, 'status', 'status'), /eu-west-1/)
})

test.serial('the other region generates a Table in the namespace of the same name', async t => {
  t.is(await waitFor('a Table is generated', () => resources(west)), `table.tavola.dev/${TableName}\n`)
  await west.tavola.condition('Table', ID)
  await west.tavola.condition('Table', ID, REPLICATING)
  const { tableReplicas, tableArn } = (await resource(west)).status
  t.deepEqual(tableReplicas, [{ regionName: EAST, replicaStatus: 'ACTIVE' }])
  t.is(tableArn, (await resource(east)).status.tableArn.replace(EAST, WEST))
})

test.serial('the puts and deletes of each region arrive in the other', async t => {
  for (const [i, region] of [east, west].entries()) {
    await put(region, `new-${i}`)
    await put(region, `old-${i}`)
    await remove(region, `old-${10 + i}`)
  }
  await t.notThrowsAsync(converged())
})

test.serial('a new index and an override reach the table and the spec of the other region', async t => {
  const tableClassOverride = 'STANDARD_INFREQUENT_ACCESS'
  await apply({ ...SETTINGS, tableReplicas: [{ regionName: WEST, tableClassOverride }] })
  await east.tavola.condition('Table', ID)
  await waitFor('the generated Table has the index and the class', async () => {
    const { spec, status } = await resource(west)
    const hasIndex = spec.globalSecondaryIndexes?.length === 1 && status.indexes[0]?.status === 'ACTIVE'
    return hasIndex && spec.tableClass === tableClassOverride
  })
  await waitFor('the index has all items', async () => isDeepStrictEqual(await read(west, 'by-writer'), writers))
  const classOf = async ({ db }: Region) =>
    (await db.describeTable({ TableName })).Table!.TableClassSummary?.TableClass ?? 'STANDARD'
  t.deepEqual([await classOf(east), await classOf(west)], ['STANDARD', tableClassOverride])
})

test.serial('a cut link is a condition, and both regions keep serving and catch up afterwards', async t => {
  for (const region of [east, west]) region.setCut(true)
  await put(east, 'cut-east')
  await put(west, 'cut-west')
  await remove(west, 'old-20')
  for (const [region, other] of [[east, WEST] as const, [west, EAST] as const]) {
    const { message } = await region.tavola.condition('Table', ID, { type: 'ReplicationDegraded' })
    t.log(message)
    t.regex(message, new RegExp(other))
    await region.tavola.condition('Table', ID)
  }
  t.false('cut-west' in (await read(east)))
  for (const region of [east, west]) region.setCut(false)
  await converged()
  for (const { tavola } of [east, west]) await tavola.condition('Table', ID, REPLICATING)
})

test.serial('removing the entry deletes the replica and its Table, but not its last write', async t => {
  await put(west, 'last')
  await apply(SETTINGS)
  await gone(west)
  await east.tavola.condition('Table', ID)
  await waitFor('the status has no replica', async () => !(await resource(east)).status.tableReplicas)
  t.deepEqual(await read(east), writers)
})

test.serial('both regions can have the same manifest, and the second one deletes only its own replica', async t => {
  const spec = { ...SETTINGS, tableReplicas: [{ regionName: EAST }, { regionName: WEST }] }
  await put(east, 'regional')
  await apply(spec)
  await east.tavola.condition('Table', ID)
  await waitFor('a Table is generated', () => resources(west))
  await apply(spec, west)
  await west.tavola.condition('Table', ID)
  await put(west, 'shared')
  await west.kubectl(`delete table ${TableName} -n ${TEAM} --wait=false`)
  await gone(west)
  await east.tavola.condition('Table', ID, { status: 'False', reason: 'ReplicaGone' })
  t.deepEqual(await read(east), writers)
})

test.serial('a region can be listed again, and deleting the Table deletes the table in both', async t => {
  await apply(SETTINGS)
  await east.tavola.condition('Table', ID)
  await apply({ ...SETTINGS, tableReplicas: [{ regionName: WEST }] })
  await east.tavola.condition('Table', ID)
  t.deepEqual(await read(west), writers)
  await waitFor('a Table is generated', () => resources(west))
  await east.kubectl(`delete table ${TableName} -n ${TEAM} --wait=false`)
  for (const region of [east, west]) await gone(region)
})
