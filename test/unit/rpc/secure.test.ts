/** Both sides require a trusted certificate. */

import test from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { remoteLeader } from '../../../server/cluster/rpc/leader.ts'
import { processAddress } from '../../../server/cluster/rpc/process-preface.ts'
import { createChildRpcServer } from '../../../server/cluster/rpc/server.ts'
import { NotLeading } from '../../../server/engine/replica/errors.ts'
import { issue, issueAnother, read } from '../../helpers/certificates.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { clock } from '../replica/fakes.ts'
import { fakeLeader, KEY, nodeWith } from './fakes.ts'
import { connect } from './wire.ts'

test('nodes talk to nodes of their own authority', async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const [ours, theirs] = [await read(await issue(folder.path, 'ours')), await read(await issue(folder.path, 'theirs'))]
  const friend = await connect(fakeLeader(), { tls: ours })
  t.teardown(friend.close)
  t.regex(friend.server.address, /^https:/)
  t.is(await friend.remote().get(KEY), undefined)
  for (const clientTls of [theirs, { ...theirs, ca: ours.ca }]) {
    const stranger = await connect(fakeLeader(), { tls: ours, clientTls })
    t.teardown(stranger.close)
    await t.throwsAsync(async () => stranger.remote().get(KEY), { instanceOf: NotLeading })
    t.is(stranger.server.connections(), 0)
  }
})

test('a certificate without the address is accepted if it shares a name with ours', async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const names = ['DNS:storage.example', 'DNS:tavola.example']
  const tls = await read(await issue(folder.path, 'ours', names))
  const another = async (...names: string[]) => read(await issueAnother(folder.path, 'ours', names[0]!.slice(4), names))
  const renewed = await another('DNS:tavola.example', 'DNS:new.example')
  for (const clientTls of [tls, renewed]) {
    const friend = await connect(fakeLeader(), { tls, clientTls })
    t.teardown(friend.close)
    t.is(await friend.remote().get(KEY), undefined)
  }
  const other = await connect(fakeLeader(), { tls, clientTls: await another('DNS:other.example') })
  t.teardown(other.close)
  await t.throwsAsync(async () => other.remote().get(KEY), { instanceOf: NotLeading })
  t.is(other.server.connections(), 0)
})

test("the API's certificate neither calls a storage node nor passes for one, although they share a name", async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const internal = await read(await issue(folder.path, 'ours', ['DNS:localhost']))
  const api = await read(await issueAnother(folder.path, 'ours', 'api', ['DNS:localhost'], { isForServersOnly: true }))
  for (const sides of [
    { tls: internal, clientTls: api },
    { tls: api, clientTls: internal },
  ]) {
    const pair = await connect(fakeLeader(), sides)
    t.teardown(pair.close)
    await t.throwsAsync(async () => pair.remote().get(KEY), { instanceOf: NotLeading })
  }
})

test('new connections use renewed certificates on both sides', async t => {
  const folder = await makeTempFolder()
  t.teardown(folder.remove)
  const tls = await read(await issue(folder.path, 'before'))
  const renewed = await read(await issue(folder.path, 'after'))
  const old = await connect(fakeLeader(), { tls })
  t.teardown(old.close)
  t.is(await old.remote().get(KEY), undefined)
  Object.assign(tls, renewed)
  const young = await connect(fakeLeader(), { tls: renewed })
  t.teardown(young.close)
  t.is(await remoteLeader(young.client, old.server.address, 'p').get(KEY), undefined)
  t.is(await remoteLeader(old.client, young.server.address, 'p').get(KEY), undefined)
  // Existing connections stay open.
  t.is(await old.remote().get(KEY), undefined)
})

for (const isSecure of [false, true])
  test(`callers reach each process of a node through one port, ${isSecure ? 'with' : 'without'} TLS`, async t => {
    const folder = await makeTempFolder()
    t.teardown(folder.remove)
    const tls = isSecure ? await read(await issue(folder.path, 'ours')) : undefined
    const child = createChildRpcServer({ clock, tracer: untraced, logger: silent, tls, node: nodeWith(fakeLeader()) })
    t.teardown(child.close)
    const main = await connect(fakeLeader(), {
      tls,
      divert: (n, socket) => (n === 1 ? child.accept(socket) : socket.destroy()),
    })
    t.teardown(main.close)
    const get = async (process: number, { client } = main) =>
      remoteLeader(client, processAddress(main.server.address, process), 'p').get(KEY)
    t.is(await get(1), undefined)
    t.deepEqual([main.server.connections(), child.connections()], [0, 1])
    t.is(await main.remote().get(KEY), undefined)
    await t.throwsAsync(get(2), { instanceOf: NotLeading })
    if (!tls) return
    const theirs = await read(await issue(folder.path, 'theirs'))
    for (const clientTls of [
      { ...theirs, ca: tls.ca },
      { ...tls, ca: theirs.ca },
    ]) {
      const stranger = await connect(undefined, { clientTls })
      t.teardown(stranger.close)
      await t.throwsAsync(get(1, stranger), { instanceOf: NotLeading })
    }
    t.is(child.connections(), 1)
  })
