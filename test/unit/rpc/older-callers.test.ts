import { once } from 'node:events'
import { connect as dial, type Socket } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { untraced } from '../../../server/base/tracer.ts'
import { Connection } from '../../../server/cluster/rpc/connection.ts'
import { PROTOCOL as NAME, REVISION_HEADER } from '../../../server/cluster/rpc/frames.ts'
import { remoteLeader } from '../../../server/cluster/rpc/leader.ts'
import { LIMITS } from '../../../server/cluster/rpc/limits.ts'
import { startRpcServer } from '../../../server/cluster/rpc/server.ts'
import { installationEntry } from '../../../server/cluster/state/installation/installation.ts'
import { PERMIT_MS, PERMIT_RENEWAL_MS } from '../../../server/cluster/state/installation/upgrade-times.ts'
import { FLOOR, PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { Interrupted, NotLeading } from '../../../server/engine/replica/errors.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { fakeLeader, KEY, nodeWith } from './fakes.ts'

const NEXT = PROTOCOL + 1

/** Starts a node of the next revision. */
async function startNode(t: ExecutionContext) {
  const clock = new ManualClock()
  const state = { oldestRevision: 0, isAway: false, beforeAnswer: async () => {} }
  const get = async () => {
    if (state.isAway) throw new Error('an outage')
    return { ...installationEntry({ id: 'id', oldestRevision: state.oldestRevision }), version: 1 }
  }
  const leader = Object.assign(fakeLeader(), { get: () => state.beforeAnswer().then(() => undefined) })
  const deps = { clock, tracer: untraced, logger: silent, metadata: { get }, revision: NEXT, node: nodeWith(leader) }
  const server = await startRpcServer({ ...deps, host: '127.0.0.1', port: 0, tls: undefined })
  const sockets: Socket[] = []
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    return server.close()
  })
  /** Returns a function that makes a call, or undefined if the handshake is refused. */
  async function connect(revision?: number | string) {
    const socket = dial(Number(new URL(server.address).port), '127.0.0.1')
    sockets.push(socket)
    const header = revision === undefined ? '' : `${REVISION_HEADER}: ${revision}\r\n`
    socket.write(`GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: ${NAME}\r\n${header}\r\n`)
    if (!String((await once(socket, 'data'))[0]).startsWith('HTTP/1.1 101')) return undefined
    const connection = new Connection({ clock: { ...new ManualClock() }, tracer: untraced, limits: LIMITS }, 'node')
    connection.open(socket, Buffer.alloc(0))
    const caller = {
      ask: (_: string, ...call: Parameters<Connection['ask']>) => connection.ask(...call),
      isSlow: () => false,
    }
    return async () => remoteLeader(caller as Parameters<typeof remoteLeader>[0], 'node', 'p').get(KEY)
  }
  return { clock, state, connect }
}

test('a caller without a revision, or below the floor, is always refused', async t => {
  const { connect } = await startNode(t)
  for (const revision of [undefined, 'x', FLOOR.revision - 1]) t.is(await connect(revision), undefined)
  t.truthy(await connect(FLOOR.revision))
})

test('a lockout ends the calls on open connections, and refuses new ones', async t => {
  const { clock, state, connect } = await startNode(t)
  const [old, current] = [(await connect(PROTOCOL))!, (await connect(NEXT))!]
  await clock.advance(3 * PERMIT_MS)
  await t.notThrowsAsync(old)
  state.oldestRevision = NEXT
  await clock.advance(PERMIT_RENEWAL_MS)
  await t.throwsAsync(old, { instanceOf: NotLeading, message: /must be upgraded/ })
  t.is(await connect(PROTOCOL), undefined)
  await t.notThrowsAsync(current)
})

test('a node that cannot ask etcd answers an earlier revision only until its permit ends', async t => {
  const { clock, state, connect } = await startNode(t)
  const [old, current] = [(await connect(PROTOCOL))!, (await connect(NEXT))!]
  state.isAway = true
  await clock.advance(PERMIT_MS - 1)
  await t.notThrowsAsync(old)
  state.beforeAnswer = () => clock.advance(1)
  await t.throwsAsync(old, { instanceOf: Interrupted })
  await t.throwsAsync(old, { instanceOf: NotLeading })
  t.is(await connect(PROTOCOL), undefined)
  await t.notThrowsAsync(current)
  state.isAway = false
  await clock.advance(PERMIT_RENEWAL_MS)
  await t.notThrowsAsync(old)
})
