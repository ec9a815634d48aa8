/** Peers prove who they are, reach only what is shared with them, and explain why a call has failed. */

import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { HttpRegions } from '../../server/main/adapters/peers/http-regions.ts'
import { BANK, policyOf, SHOP, tableOf, keyOf as userKeyOf, writeCredentials } from '../api/access.ts'
import { connect, invalid, makeTable, refusal } from '../api/api.ts'
import { newKey, writeKeys } from '../encryption/helpers.ts'
import { issue } from '../helpers/certificates.ts'
import { clientOf } from '../helpers/clients.ts'
import { startTestNode, type TestNodeOptions } from '../helpers/node.ts'
import { tempFolder } from '../helpers/temp.ts'
import { callOwn, keyOf, type Region, startRegions, statusOf } from './regions.ts'

const [EAST, WEST] = ['us-east-1', 'eu-west-1']
const create = (RegionName: string) => ({ ReplicaUpdates: [{ Create: { RegionName } }] })

async function installation(t: ExecutionContext, region: string, peers: object[], options?: TestNodeOptions) {
  const file = join(await tempFolder(t), 'peers.json')
  await writeFile(file, JSON.stringify({ peers }))
  const node = await startTestNode({ inMemory: true, region, peers: file, ...options })
  t.teardown(node.close)
  return node.endpoint
}

async function mock(t: ExecutionContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close().closeAllConnections())
  return { server, endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}

/** Returns the message with which a replica in the given peer is refused. */
async function refusalOf(t: ExecutionContext, peer: object): Promise<string> {
  const { db } = connect(await installation(t, EAST, [{ region: WEST, ...peer }]))
  t.teardown(() => db.destroy())
  const TableName = await makeTable(db, { key: 'pk:S' })
  const message = await invalid(db.updateTable({ TableName, ...create(WEST) }))
  t.is(await statusOf(db, TableName), 'ACTIVE')
  t.regex(message, /^The replica in eu-west-1 cannot be created\. The region eu-west-1 /)
  return message
}

test('a peer that is too slow is named', async t => {
  t.regex(await refusalOf(t, { endpoint: (await mock(t, () => {})).endpoint }), /did not answer within 8 seconds/)
})

test('an endpoint that is not a working Tavola is named with the cause', async t => {
  const answering = async (status: number, body: string) => {
    const { endpoint } = await mock(t, (_, response) => response.writeHead(status).end(body))
    return refusalOf(t, { endpoint })
  }
  t.regex(await answering(502, '<h1>Bad Gateway</h1>'), /HTTP status 502, and not as Tavola does/)
  t.regex(await answering(400, '{"__type":"a#UnknownOperationException"}'), /not a version of Tavola that has global/)
  t.regex(await answering(200, '{"exists":[]}'), /malformed answer/)
  t.regex(await answering(200, ' '.repeat(17 * 1024 ** 2)), /larger than 16 MB/)
  t.regex(await answering(200, '['.repeat(1024 ** 2)), /not as Tavola does/)
  const { server, endpoint } = await mock(t, request => request.socket.destroy())
  t.regex(await refusalOf(t, { endpoint }), /has closed the connection/)
  t.regex(await refusalOf(t, { endpoint: endpoint.replace('http', 'https') }), /does not speak TLS/)
  server.close()
  t.regex(await refusalOf(t, { endpoint }), /refuses connections/)
})

test('a peer whose settings do not match says which', async t => {
  const key = keyOf(EAST, WEST)
  const back = { region: EAST, endpoint: (await mock(t, request => request.socket.destroy())).endpoint }
  const other = await installation(t, 'eu-north-1', [back])
  t.regex(await refusalOf(t, { endpoint: other }), /belongs to the region eu-north-1/)
  t.regex(await refusalOf(t, { endpoint: await installation(t, WEST, []) }), /does not list the caller's region/)
  const endpoint = await installation(t, WEST, [{ ...back, ...key }])
  t.regex(await refusalOf(t, { endpoint }), /must list the same key/)
  t.regex(await refusalOf(t, { endpoint, ...key, secretAccessKey: 'another-long-secret' }), /InvalidSignature/)
  t.regex(await refusalOf(t, { endpoint, ...key }), /cannot call all members.*us-east-1 .* has closed the connection/)
})

test('the secret of hidden keys goes only to an encrypted region, and never in clear text', async t => {
  const encryptionKeyFile = await writeKeys(join(await tempFolder(t), 'key'), newKey())
  const plain = await installation(t, WEST, [{ region: EAST, endpoint: (await mock(t, () => {})).endpoint }])
  const peers = [
    { region: WEST, endpoint: plain },
    { region: 'ap-south-1', endpoint: 'http://peer.invalid' },
  ]
  const { db } = connect(await installation(t, EAST, peers, { encryptionKeyFile }))
  t.teardown(() => db.destroy())
  const TableName = await makeTable(db, { key: 'pk:S' })
  t.regex(await invalid(db.updateTable({ TableName, ...create(WEST) })), /need a server with an encryption key/)
  t.regex(await invalid(db.updateTable({ TableName, ...create('ap-south-1') })), /must begin with https:/)
})

test("a peer's certificate must be trusted and have its name", async t => {
  const folder = await tempFolder(t)
  const serve = async (name: string, names?: string[]) => {
    const { ca, certificate, key } = await issue(folder, name, names)
    return { ca, endpoint: await installation(t, WEST, [], { httpsCert: certificate, httpsKey: key }) }
  }
  const [good, misnamed] = [await serve('good'), await serve('misnamed', ['DNS:other.example'])]
  t.regex(await refusalOf(t, { endpoint: good.endpoint }), /certificate that is not trusted/)
  t.regex(await refusalOf(t, { ...good, ca: misnamed.ca }), /certificate that is not trusted/)
  t.regex(await refusalOf(t, misnamed), /certificate for another host name/)
  // This refusal comes from the peer, so the handshake has succeeded.
  t.regex(await refusalOf(t, good), /does not list the caller's region/)
})

test('with authentication, a peer reaches only the tables that it shares, in their account', async t => {
  const credentials = await writeCredentials(await tempFolder(t), {
    shop: { policy: policyOf({}) },
    bank: { account: BANK, policy: policyOf({}) },
    local: { policy: policyOf({ Resource: `arn:aws:dynamodb:${EAST}:*:*` }) },
  })
  const { regions, close } = await startRegions(3, { node: () => ({ credentials }) })
  t.teardown(close)
  // No description shows the IDs of replicas, so the test takes them from the first call that has them.
  const sent: string[] = []
  const { call } = HttpRegions.prototype
  HttpRegions.prototype.call = function (region, operation, input, timeoutMs) {
    if (operation === 'CreateReplica') sent.push(JSON.stringify(input))
    return call.call(this, region, operation, input, timeoutMs)
  }
  t.teardown(() => void Object.assign(HttpRegions.prototype, { call }))
  const [east, west, south] = regions as [Region, Region, Region]
  const as = ({ node, name }: Region, key: ReturnType<typeof keyOf>) => {
    const db = clientOf(node.endpoint, { region: name, credentials: key })
    t.teardown(() => db.destroy())
    return db
  }
  const [shop, bank] = [as(east, userKeyOf('shop')), as(east, userKeyOf('bank'))]
  const TableName = 'orders'
  await Promise.all([shop.createTable(tableOf(TableName)), shop.createTable(tableOf('private'))])
  await bank.createTable(tableOf(TableName))
  await eventually(() => statusOf(shop, TableName), 'ACTIVE')
  await shop.putItem({ TableName, Item: { pk: { S: 'a' } } })
  const request = { TableName, ...create(WEST) }
  t.regex(await refusal(as(east, userKeyOf('local')).updateTable(request)), /^AccessDenied.*CreateTableReplica/)
  await shop.updateTable(request)
  const replica = as(west, userKeyOf('shop'))
  t.is(await eventually(() => statusOf(replica, TableName), `ACTIVE, ${EAST} ACTIVE`), `ACTIVE, ${EAST} ACTIVE`)
  t.is((await replica.scan({ TableName })).Count, 1)
  t.is(await statusOf(as(west, userKeyOf('bank')), TableName), 'missing')

  const shared = keyOf(EAST, WEST)
  t.regex(await refusal(as(east, shared).scan({ TableName })), /^UnrecognizedClientException/)
  const ids = /"from":"(\w+)","to":"(\w+)"/.exec(sent.join(''))!
  const [to, from] = ids.slice(1)
  const keys = { start: 'AAAAAA==', end: '/////w==', known: [], departed: [] }
  const compare = (change: object, key = shared) =>
    callOwn(
      east,
      'Compare',
      { fromRegion: WEST, toRegion: EAST, account: SHOP, table: TableName, from, to, ...keys, ...change },
      key,
    )
  t.is(await compare({}), 'done')
  for (const change of [{ table: 'private' }, { table: 'missing' }, { account: BANK }, { from: to }, { to: from }])
    t.regex(await compare(change), /^ResourceNotFoundException: It has no table/, JSON.stringify(change))
  t.regex(await compare({ fromRegion: south.name }, keyOf(EAST, south.name)), /^ResourceNotFoundException/)
  t.regex(await compare({}, keyOf(EAST, south.name)), /^AccessDeniedException/)
  t.regex(await compare({}, userKeyOf('shop')), /^AccessDeniedException/)
  t.regex(await compare({ known: Array(200_000).fill('x') }), /^ValidationException/)
})
