/** Changes the sets of the chart's NATS in awkward orders. Run it with `npm run suite -- nats-sets`, which may mount disks. */
import { execFileSync } from 'node:child_process'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import test, { type ExecutionContext } from 'ava'
import type { Server } from '../../scripts/cluster/process.ts'
import { waitFor, waitForSuccess } from '../../scripts/harness/wait.ts'
import { systemClock } from '../../server/base/clock.ts'
import { quorumProblems } from '../../server/cluster/controller/quorum-status.ts'
import { tagsOfSet } from '../../server/ports/log/jetstream/sets/layout.ts'
import { removeServers } from '../../server/ports/log/jetstream/sets/removal.ts'
import { NatsMembers } from '../../server/ports/nats/members.ts'
import { ChartNats } from '../chart/nats-servers.ts'
import { extractRelease, type Release } from '../chart/upgrades.ts'
import { tempFolder } from '../helpers/temp.ts'

/** This chart gives a set no routes to later ones, as a user's own NATS might. */
let released: Release
test.before(async () => {
  released = await extractRelease('dc4cf60c')
})
test.after.always(() => released?.remove())

async function prepare(t: ExecutionContext, sets: number, chart?: string): Promise<ChartNats> {
  const nats = await ChartNats.create(await tempFolder(t))
  t.teardown(() => nats.stop())
  await nats.configure(sets, chart)
  return nats
}

function using<T>({ urls }: ChartNats, use: (manager: JetStreamManager) => Promise<T>): Promise<T> {
  return waitForSuccess('JetStream answers', async () => {
    const connection = await connect({ servers: urls[0] })
    return jetstreamManager(connection)
      .then(use)
      .finally(() => connection.close())
  })
}

/** Starts all servers, and stores one message in a set. */
async function startWithData(nats: ChartNats, set: number): Promise<void> {
  await nats.start()
  await using(nats, async manager => {
    const placement = { cluster: 'tavola-nats', tags: tagsOfSet(set) }
    await manager.streams.add({ name: 'kept', subjects: ['t.log.kept'], num_replicas: 3, placement })
    await manager.jetstream().publish('t.log.kept', 'first')
  })
}

/** Freezes the other servers, starts the empty ones, and tells whether one wins any of the next elections. */
async function electAlone(nats: ChartNats, empty: Server[]): Promise<boolean> {
  const others = nats.servers.filter(server => !empty.includes(server))
  for (const server of others) server.freeze()
  for (const server of empty) server.launch()
  const read = () => waitForSuccess('the servers run', () => Promise.all(empty.map(server => nats.raft(server))))
  const last = Math.max(...(await read()).map(({ term }) => term)) + 5
  const states = await waitFor('elections are held', read, all => all.some(({ leader, term }) => leader || term > last))
  return states.some(({ leader }) => leader)
}

async function problemsOf({ urls: servers, monitors }: ChartNats): Promise<string> {
  const members = new NatsMembers({ servers, monitors }, 't.log.>')
  const quorum = await members.read().finally(() => members.close())
  return quorumProblems({ ...quorum, store: 'log' })
    .map(({ reason, what }) => `${reason}: ${what}`)
    .join('\n')
}

async function assertWhole(t: ExecutionContext, nats: ChartNats): Promise<void> {
  await nats.start()
  const read = () => Promise.all(nats.servers.map(server => nats.raft(server)))
  await waitFor('there is one cluster', read, all =>
    all.every(({ size, leader }) => size === all.length && leader && leader === all[0]!.leader),
  )
  await waitFor(
    'the status has no problem',
    () => problemsOf(nats),
    text => text === '',
  )
  t.is((await using(nats, manager => manager.streams.getMessage('kept', { seq: 1 })))?.string(), 'first')
}

test.serial('a new installation waits for all its servers', async t => {
  const nats = await prepare(t, 2)
  t.false(await electAlone(nats, nats.sets(1)))
  await startWithData(nats, 1)
  await assertWhole(t, nats)
})

for (const from of [1, 2])
  test.serial(`new servers wait for the others when an upgrade goes from ${from} to 3 sets`, async t => {
    const nats = await prepare(t, from)
    await startWithData(nats, 1)
    await nats.configure(3)
    t.false(await electAlone(nats, nats.servers.slice(3 * from)))
    await assertWhole(t, nats)
  })

test.serial('a set that has lost its volumes joins the other', async t => {
  const nats = await prepare(t, 2)
  await startWithData(nats, 2)
  await nats.wipe(nats.sets(1))
  t.false(await electAlone(nats, nats.sets(1)))
  await assertWhole(t, nats)
})

test.serial('without routes to later sets, that set forms its own cluster, and the status says so', async t => {
  const nats = await prepare(t, 2, released.chart)
  await startWithData(nats, 2)
  await nats.wipe(nats.sets(1))
  t.true(await electAlone(nats, nats.sets(1)))
  // Sometimes one cluster absorbs the other. One server of each cannot elect a leader that would do so.
  await nats.stop()
  for (const server of [nats.servers[0]!, nats.servers[3]!]) {
    server.launch()
    await waitForSuccess('it accepts clients', () => nats.passes(server, 'readinessProbe'))
  }
  t.regex(await problemsOf(nats), /NatsSplit: .* 3 according to tavola-nats-0.* 6 according to tavola-nats-set2-0/)
})

test.serial('removed servers are not restarted, and the remaining ones work without them', async t => {
  const nats = await prepare(t, 2)
  await startWithData(nats, 1)
  const names = nats.sets(2).map(({ name }) => name)
  await removeServers(names, { servers: nats.urls, prefix: 't', roundMs: 150, clock: systemClock, say: t.log })
  for (const server of nats.sets(2))
    await waitFor(
      'it is alive and unready',
      async () => !(await nats.passes(server, 'readinessProbe')) && nats.passes(server, 'livenessProbe'),
    )
  t.is(await problemsOf(nats), '')
  await nats.configure(1)
  await nats.stop()
  await nats.wipe(nats.servers.slice(0, 1))
  await assertWhole(t, nats)
})

test.serial('a server whose JetStream stopped on a full volume is reported, and fails its liveness probe', async t => {
  const nats = await prepare(t, 2)
  const server = nats.sets(2)[0]!
  const disk = nats.disk(server)
  await mkdir(disk)
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', disk])
  t.teardown(() => server.kill().then(() => void execFileSync('umount', [disk])))
  await startWithData(nats, 2)
  t.true(await nats.passes(server, 'livenessProbe'))
  await t.throwsAsync(writeFile(join(disk, 'filler'), Buffer.alloc(32 << 20)), { code: 'ENOSPC' })
  await waitFor('JetStream stops', async () => {
    await using(nats, manager => manager.jetstream().publish('t.log.kept', Buffer.alloc(20_000)))
    return !(await nats.passes(server, 'readinessProbe'))
  })
  await rm(join(disk, 'filler'))
  t.regex(await problemsOf(nats), /tavola-nats-set2-0 is running with JetStream stopped/)
  t.false(await nats.passes(server, 'livenessProbe'))
  await server.kill()
  await assertWhole(t, nats)
})
