/** `tavola status` and `tavola remove-replica` with two single processes. */
import test from 'ava'
import { launchTavola } from '../../../scripts/harness/process.ts'
import { eventually } from '../../../scripts/harness/wait.ts'
import type { ClusterStatus } from '../../../server/cluster/controller/cluster-status.ts'
import { statusText } from '../../../server/cluster/controller/status-text.ts'
import { signRequest } from '../../../server/gateway/signing/sign.ts'
import { makeTable } from '../../api/api.ts'
import { type Region, replicate, startRegions, statusOf } from '../../regions/regions.ts'

const { regions, isolate, close } = await startRegions(2, { timing: { timeoutMs: 2000 } })
test.after.always(close)
const [east, west] = regions as [Region, Region]

const readStatus = async ({ node }: Region) =>
  (await (await fetch(`${node.endpoint}/admin/cluster`)).json()) as ClusterStatus

async function removeReplica(...args: string[]): Promise<string> {
  const command = launchTavola(args, { command: ['remove-replica', '--api', east.node.endpoint] })
  return `${(await command.exit).code} ${command.stdout()}${command.stderr()}`
}

test.serial('the status and the page of a table show each peer', async t => {
  for (const name of ['carts', 'orders', 'users'])
    await replicate(regions, await makeTable(east.db, { name, key: 'pk:S' }))
  const measured = async () => (await readStatus(east)).replication?.filter(({ lagMs }) => lagMs !== undefined).length
  t.is(await eventually(measured, 3), 3)
  const text = statusText(await readStatus(east), false)
  t.regex(
    text,
    /^Global tables\n +table +peer +status +lag +backlog +clock offset\n +carts +eu-west-1 +ACTIVE +\d+ ms +0 +\w/m,
  )

  const url = `${east.node.endpoint}/table-replicas?table=orders`
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  const headers = signRequest(
    { method: 'GET', url },
    { credentials, region: east.name, service: 'dynamodb', now: Date.now() },
  )
  t.like(await (await fetch(url, { headers })).json(), {
    regions: [west.name],
    peers: [{ table: 'orders', region: west.name, status: 'ACTIVE', backlog: 0, inbox: undefined }],
  })
})

test.serial('a removal needs --yes, and a wrong name stops all of it', async t => {
  const outputs = await Promise.all([
    removeReplica(west.name, '--all'),
    removeReplica(west.name, '--yes'),
    removeReplica(west.name, 'orders', 'typo', '--yes'),
    removeReplica(east.name, '--all', '--yes'),
    removeReplica(west.name, '--all', '--yes', '--account', '222222222222'),
  ])
  const expected = [
    /^0 .*carts.*orders.*users.*will be missing.*still answers.*Nothing was changed/s,
    /^1 .*either the names of tables or --all/,
    /^1 .*There is no table typo that is shared with eu-west-1/,
    /^1 .*No table is shared with us-east-1.*The other regions are eu-west-1/,
    /^1 .*No table is shared with eu-west-1/,
  ]
  for (const [i, output] of outputs.entries()) t.regex(output, expected[i]!)
  t.is(await statusOf(east.db, 'orders'), 'ACTIVE, eu-west-1 ACTIVE')
})

test.serial('a lost region is removed from named tables or from all, and reports that when it returns', async t => {
  const reconnect = isolate(west)
  const failing = async () => (await readStatus(east)).replication!.every(({ error }) => error)
  t.true(await eventually(failing, true))
  t.regex(await removeReplica(west.name, 'orders', '--yes'), /^0 .*did not answer.*removed from 1 of 1 tables/s)
  t.deepEqual(
    [await statusOf(east.db, 'orders'), await statusOf(east.db, 'carts')],
    ['ACTIVE', 'ACTIVE, eu-west-1 ACTIVE'],
  )
  t.regex(await removeReplica(west.name, '--all', '--yes'), /removed from 2 of 2 tables/)
  t.is((await readStatus(east)).replication, undefined)

  reconnect()
  const removed = async () =>
    (await readStatus(west)).problems.flatMap(({ reason, table }) => (reason === 'ReplicaRemoved' ? table! : [])).sort()
  t.deepEqual(await eventually(removed, ['carts', 'orders', 'users']), ['carts', 'orders', 'users'])
  await west.db.deleteTable({ TableName: 'orders' })
  t.deepEqual(await removed(), ['carts', 'users'])
})
