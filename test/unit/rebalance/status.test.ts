/** The cluster status, as data and as text. */

import test from 'ava'
import { systemRandom } from '../../../server/base/random.ts'
import { readClusterStatus } from '../../../server/cluster/controller/read-status.ts'
import { statusText } from '../../../server/cluster/controller/status-text.ts'
import { PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import {
  drainKey,
  leaderKey,
  nodeDownKey,
  nodeKey,
  type PartitionRecord,
  partitionKey,
  tableKey,
} from '../../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../../server/cluster/state/reports/replica-reports.ts'
import { FORMAT } from '../../../server/engine/store/format.ts'
import { CONTROLLER, PARALLEL_JOBS } from '../../../server/ports/metadata/keys.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { table } from '../cluster/fixtures.ts'
import { clock } from '../replica/fakes.ts'

const STORAGE = { role: 'storage', pool: 'default', format: FORMAT, protocol: PROTOCOL }

const NOW = Date.UTC(2026, 0, 2, 3, 4, 5)
const slices = [1, 2].map(i => ({ id: `p${i}`, from: 0, to: 1 }))

/** A table of two partitions on a, b and c; `c` is away, the second one moves from `b` to `d`. */
async function readStatus(
  changes: { [key: string]: object | undefined } = {},
  reports: { [node: string]: Partial<ReplicaReport>[] } = {},
) {
  const metadata = new LocalMetadata(':memory:', systemRandom)
  const partition = (id: string, more: Partial<PartitionRecord> = {}) => ({
    id,
    tableId: 't',
    replicas: ['a', 'b', 'c'],
    ...more,
  })
  const node = (name: string) => ({ node: name, zone: `zone-${name}`, address: `http://${name}`, ...STORAGE })
  const records: { [key: string]: object | undefined } = {
    [CONTROLLER]: { placement: { pool: 'default', replicas: 3, partitions: 1 }, repairAfterMs: 600_000 },
    [tableKey({ account: '1', region: 'r' }, 'orders')]: table({ name: 'orders', id: 't', partitions: slices }),
    [partitionKey('p1')]: partition('p1'),
    [partitionKey('p2')]: partition('p2', { move: { joining: 'd', leaving: 'b', why: 'drain', since: NOW - 30_000 } }),
    [leaderKey('p1')]: { node: 'a', epoch: 1 },
    [leaderKey('p2')]: { node: 'b', epoch: 1 },
    ...Object.fromEntries(['a', 'b', 'd'].map(name => [nodeKey(name), node(name)])),
    [drainKey('b')]: { since: 1 },
    [nodeDownKey('c')]: { since: NOW - 240_000, zone: 'zone-c', pool: 'default' },
    ...changes,
  }
  const puts = Object.entries(records).flatMap(([key, value]) => (value ? [{ key, value: JSON.stringify(value) }] : []))
  await metadata.commit({ guards: [], puts })
  const report = (partition: string, more: Partial<ReplicaReport> = {}): ReplicaReport => {
    return { partition, state: 'following', applied: 5000, end: 5000, bytes: 1000, ...more }
  }
  const told: { [node: string]: ReplicaReport[] } = {
    a: [report('p1', { state: 'leading' }), report('p2')],
    b: [report('p1', { applied: 4990 }), report('p2', { state: 'leading' })],
    d: [report('p2', { state: 'opening', applied: 0, bytes: 0, received: 400 })],
  }
  for (const [node, replicas] of Object.entries(reports))
    told[node] = replicas.map(({ partition, ...more }) => report(partition!, more))
  const reporters = { report: async ({ node }: { node: string }) => told[node] ?? Promise.reject(new Error('silent')) }
  const status = await readClusterStatus({ metadata, reporters, clock: { ...clock, now: () => NOW } })
  await metadata.close()
  return status
}

test('nodes, tables, partitions and moves', async t => {
  const { at, nodes, tables, partitions, moves } = await readStatus()
  t.is(at, '2026-01-02T03:04:05.000Z')
  t.deepEqual(nodes[2], {
    ...{ name: 'c', zone: 'zone-c', pool: 'default', address: null, live: false },
    ...{ awaySince: '2026-01-02T03:00:05.000Z', draining: false, replicas: 2, healthy: 0, leaders: 0, empty: false },
  })
  t.like(nodes[1], { name: 'b', live: true, draining: true, replicas: 2, healthy: 2, leaders: 1, empty: false })
  t.deepEqual(tables, [
    {
      name: 'orders',
      id: 't',
      pool: 'default',
      partitions: 2,
      replicas: { wanted: 3, healthy: 2 },
      status: 'ACTIVE',
      led: 2,
    },
  ])
  t.like(partitions[0], { id: 'p1', name: 'orders/1', table: 'orders', leader: 'a' })
  t.deepEqual(partitions[0]!.replicas[1], { node: 'b', state: 'following', healthy: true, lag: 10, bytes: 1000 })
  t.deepEqual(partitions[0]!.replicas[2], { node: 'c', state: 'away', healthy: false, lag: null, bytes: 0 })
  t.deepEqual(moves, [
    {
      ...{ partition: 'p2', name: 'orders/2', why: 'drain', to: 'd', from: 'b' },
      ...{ since: '2026-01-02T03:03:35.000Z', step: 'copying', progress: 0.4 },
    },
  ])
})

test('the publishing lag of a table comes from its leaders', async t => {
  const leads = (partition: string, publishLagMs: number) => ({ partition, state: 'leading' as const, publishLagMs })
  // The report of a former leader is ignored.
  const old = { ...leads('p1', 900_000), state: 'following' as const }
  const { tables, problems } = await readStatus({}, { a: [leads('p1', 0)], b: [leads('p2', 180_000), old] })
  t.is(tables[0]!.publishLagMs, 180_000)
  t.true(problems.some(({ level, what }) => level === 'note' && /^changes of orders .* NATS for 3 min$/.test(what)))
})

test('a table whose consumers have missed changes is reported once, with their names', async t => {
  const leads = (partition: string) => ({ partition, state: 'leading' as const, consumerGaps: ['mine', 'audit'] })
  const { problems } = await readStatus({}, { a: [leads('p1')], b: [leads('p2')] })
  const missed = problems.filter(({ reason }) => reason === 'ChangesMissed')
  t.like(missed, [{ table: 'orders' }, undefined])
  t.regex(missed[0]!.what, /: mine, audit$/)
})

test('each problem names its cause and the action', async t => {
  const sentences = async (...given: Parameters<typeof readStatus>) => {
    const { problems } = await readStatus(...given)
    return problems.map(({ level, what, doing }) => `${level}: ${what}: ${doing}`)
  }
  t.deepEqual(await sentences(), [
    'risk: c is down for 4 min; it has 2 replicas: if it is not back in 6 min, they will be rebuilt on other nodes',
    'note: b is being drained: 2 replicas left, of which it leads 1: 1 are being moved to other nodes, 1 are left',
  ])
  const lost = { [nodeDownKey('c')]: { since: NOW - 3600_000 } }
  t.true(
    (await sentences(lost)).includes(
      'risk: c is down for 60 min; it has 2 replicas: 0 are being moved to other nodes, 2 are left; no node can take 1 of them',
    ),
  )
  const alone = {
    ...lost,
    [nodeKey('d')]: undefined,
    [partitionKey('p2')]: { id: 'p2', tableId: 't', replicas: ['a', 'b', 'c'] },
  }
  t.true(
    (await sentences(alone)).some(text => text.endsWith('no other node can take them: start it again, or add a node')),
  )
  t.true(
    (await sentences(alone)).some(text =>
      text.endsWith('no other node can take them: add nodes, or run `tavola undrain b`'),
    ),
  )
  t.true(
    (await sentences({ [leaderKey('p1')]: undefined })).includes(
      'down: orders/1 has no leader: a or b will take over when the old lease has expired and the log is reachable',
    ),
  )
  t.true(
    (await sentences({}, { a: [{ partition: 'p1', state: 'stopped', reason: 'it is damaged.' }] })).includes(
      'risk: orders/1 has stopped on a: keep its store, and run `tavola recover` for the way out: it is damaged.',
    ),
  )
  t.true(
    (
      await sentences({}, { b: [{ partition: 'p1', state: 'stopped', reason: 'its rows differ', received: 1 }] })
    ).includes("risk: orders/1 has stopped on b: it is being rebuilt from its leader's store: its rows differ"),
  )
  t.true(
    (await sentences({}, { d: [{ partition: 'p2', state: 'opening', reason: 'no space left' }] })).includes(
      'note: orders/2 is being opened on d: no space left',
    ),
  )
  const stale = ['p1', 'p2'].map(partition => ({ partition, state: 'stale' as const }))
  t.deepEqual(
    (await sentences({}, { a: stale })).filter(text => text.includes(' a ') || text.includes('orders')),
    ['risk: a cannot reach the logs of 2 replicas: check its connection to NATS, or to the etcd that stores the logs'],
  )
  t.true(
    (await sentences({}, { a: [{ partition: 'p1', state: 'leading', doubt: 'a and b differ' }] })).includes(
      'risk: the replicas of orders/1 differ: when all of its replicas answer, the one that is wrong is rebuilt: a and b differ',
    ),
  )
  t.regex((await sentences({ [CONTROLLER]: undefined }))[1]!, /^risk: no server is running as controller/)
  t.true(
    (
      await sentences({
        [nodeKey('e')]: { node: 'e', zone: 'z', ...STORAGE },
        [partitionKey('p1')]: { id: 'p1', tableId: 't', replicas: ['a', 'e', 'b'] },
      })
    ).some(text => text.startsWith('risk: e does not answer, although it renews its lease; it has 1 replica')),
  )
})

test('the status is formatted for a terminal', async t => {
  t.is(
    statusText(await readStatus(), true),
    `Degraded: all requests are served, but fault tolerance is reduced, 2026-01-02 03:04:05 UTC.

  RISK  c is down for 4 min; it has 2 replicas
        if it is not back in 6 min, they will be rebuilt on other nodes
  note  b is being drained: 2 replicas left, of which it leads 1
        1 are being moved to other nodes, 1 are left

Nodes
  node  zone    pool     state           replicas  healthy  leads
  a     zone-a  default  up              2         2        1
  b     zone-b  default  draining        2         2        1
  c     zone-c  default  DOWN for 4 min  2         0        0
  d     zone-d  default  up              1         0        0

Tables
  table   status  pool     partitions  led  healthy replicas
  orders  ACTIVE  default  2           2    2 of 3

Moves in progress: 1
  orders/2  b -> d  [########............] 40%  copying  for 30 s  (drain)

Partitions
  partition  leader  replicas
  orders/1   a       a, b (10 behind), c (away)
  orders/2   b       a, b, c (away), d (opening, 5000 behind)
`,
  )
})

test('long jobs are shown with their progress, and those that end last come first', async t => {
  const backfill = { job: 'index-backfill', runningMs: 60_000, progress: 0.25, remainingMs: 180_000 }
  const scrub = { job: 'scrub', runningMs: 5000, progress: 0.5, remainingMs: 900_000 }
  const a = [
    { partition: 'p1', jobs: [scrub, backfill] },
    { partition: 'p2', jobs: [{ job: 'compaction', runningMs: 3000 }] },
  ]
  const status = await readStatus({}, { a })
  t.deepEqual(status.jobs![2], {
    ...{ job: 'compaction', partition: 'p2', name: 'orders/2', node: 'a' },
    ...{ since: '2026-01-02T03:04:02.000Z', progress: null, remainingMs: null },
  })
  t.is(
    statusText(status, false).split('\n\n').at(-1),
    `Background jobs: 3
  job             partition  node  progress                    running  remaining
  index-backfill  orders/1   a     [#####...............] 25%  60 s     3 min
  compaction      orders/2   a     -                           3 s      -
  scrub           orders/1   a     [##########..........] 50%  5 s      15 min
`,
  )
  t.regex(
    statusText({ ...status, jobs: Array(21).fill(status.jobs![0]) }, false),
    /jobs: 21 \(--partitions lists all\)/,
  )
  t.notRegex(statusText({ ...status, jobs: undefined }, false), /Background/, 'the answer of an older server')
})

test('a home zone without a running node is reported with the zones that exist', async t => {
  const problems = async (home: string) => {
    const controller = { placement: { pool: 'default', replicas: 3, partitions: 1, home }, repairAfterMs: 600_000 }
    return (await readStatus({ [CONTROLLER]: controller })).problems.filter(({ reason }) => reason === 'HomeZoneEmpty')
  }
  t.deepEqual(await problems('zone-a'), [])
  t.regex((await problems('zone-x'))[0]!.doing, /one of zone-a, zone-b, zone-d$/)
})

test('servers that accept requests without a valid key are a note', async t => {
  const notes = async (authentication?: string) => {
    const placement = { pool: 'default', replicas: 3, partitions: 1 }
    const { problems } = await readStatus({ [CONTROLLER]: { placement, repairAfterMs: 600_000, authentication } })
    return problems.filter(({ reason }) => reason === 'AuthenticationNotRequired').map(({ level }) => level)
  }
  t.deepEqual(await notes('open'), ['note'])
  t.deepEqual(await notes('permissive'), ['note'])
  t.deepEqual(await notes('required'), [])
  t.deepEqual(await notes(), [], 'a single process')
})

test('a new partition without a leader is no outage, and its missing replica follows from a node that is down', async t => {
  const { problems } = await readStatus({
    [tableKey({ account: '1', region: 'r' }, 'orders')]: table({
      name: 'orders',
      id: 't',
      partitions: slices,
      status: 'CREATING',
    }),
    [partitionKey('p1')]: { id: 'p1', tableId: 't', replicas: ['a', 'b'] },
    [leaderKey('p1')]: undefined,
  })
  t.like(problems, [
    { reason: 'NodeDown', level: 'risk' },
    { reason: 'ReplicasMissing', causedBy: 'NodeDown' },
  ])
  t.is(problems.find(({ reason }) => reason === 'PartitionWithoutLeader')?.level, 'note')
})

test('large backups and restores are listed, and one that waits for space is a problem', async t => {
  const backup = { id: 'backups/1', kind: 'backup', table: 'orders', tableId: 't', since: NOW - 600_000 }
  const restore = { id: 'restore/u', kind: 'restore', table: '222222222222:copy', tableId: 'u', since: NOW - 5000 }
  const lacksSpace = 'a has 3.0 GB of disk left, and needs 9.0 GB'
  const status = await readStatus({
    [`${PARALLEL_JOBS}a`]: { ...restore, attempt: 'a', progress: 0, lacksSpace },
    [`${PARALLEL_JOBS}b`]: { ...backup, attempt: 'b', progress: 0.25, remainingMs: 1_800_000, needs: { a: 1 } },
  })
  t.deepEqual(status.tableJobs![0], {
    ...{ job: 'backup', id: 'backups/1', table: 'orders', tableId: 't' },
    ...{ since: '2026-01-02T02:54:05.000Z', progress: 0.25, remainingMs: 1_800_000 },
  })
  t.is(
    statusText(status, false).split('\n\n').at(-1),
    `Backups, restores, imports and exports: 2
  job      table              progress                    running  remaining
  backup   orders             [#####...............] 25%  10 min   30 min
  restore  222222222222:copy  [....................] 0%   5 s      waits for space
`,
  )
  t.deepEqual(
    status.problems.filter(({ reason }) => reason === 'DiskAlmostFull'),
    [
      {
        ...{ reason: 'DiskAlmostFull', level: 'risk', table: restore.table },
        what: `the restore of ${restore.table} waits for space: ${lacksSpace}`,
        doing: 'enlarge the disks or add nodes; it then continues by itself',
      },
    ],
  )
  t.false('tableJobs' in (await readStatus()))
})
