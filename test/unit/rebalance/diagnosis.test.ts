/** The causes of problems, the members of etcd and NATS, and what clients are told. */
import type { ClusterInfo, PeerInfo } from '@nats-io/jetstream'
import test from 'ava'
import type { Etcd3 } from 'etcd3'
import { outagesOf, withCauses } from '../../../server/cluster/controller/causes.ts'
import { diagnosisOf } from '../../../server/cluster/controller/diagnosis.ts'
import { askForQuorum, quorumProblems, toleranceOf } from '../../../server/cluster/controller/quorum-status.ts'
import type { Problem } from '../../../server/cluster/state/problems/problem.ts'
import type { ProblemReason } from '../../../server/cluster/state/problems/reasons.ts'
import type { NodeRecord } from '../../../server/cluster/state/records.ts'
import { internalServerError } from '../../../server/data/model/errors.ts'
import { withOutages } from '../../../server/main/api/outage-errors.ts'
import { MemberReader } from '../../../server/ports/etcd/members.ts'
import { quorumOf } from '../../../server/ports/nats/members.ts'
import { membershipOf } from '../../../server/ports/nats/monitors.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { table } from '../cluster/fixtures.ts'

const problem = (reason: ProblemReason, more: Partial<Problem> = {}): Problem => ({
  reason,
  level: 'risk',
  what: reason,
  doing: `fix ${reason}`,
  ...more,
})
const unled = (partition: string, nodes = ['a', 'b', 'c'], table = 'orders') =>
  problem('PartitionWithoutLeader', { level: 'down', what: `${partition} has no leader`, partition, nodes, table })
const shapeOf = (problems: Problem[]) =>
  withCauses(problems).map(({ level, what, causedBy }) => (causedBy ? `- ${what}` : `${level} ${what}`))

test('the cause comes first, and its many consequences take one line', t => {
  const partitions = Array.from({ length: 33 }, (_, i) => unled(`p${i}`))
  const { headline, findings } = diagnosisOf(withCauses([...partitions, problem('NatsUnavailable')]))
  t.is(headline, 'Unavailable: some requests fail')
  t.deepEqual(findings, [
    { ...problem('NatsUnavailable', { level: 'down' }), consequences: ['p0 has no leader (and 32 more like this)'] },
  ])
})

test('a cause explains nothing on other nodes, in other tables or in other partitions', t => {
  const causes = [
    problem('NodeDown', { nodes: ['x'] }),
    problem('LogLost', { level: 'down', table: 'other' }),
    problem('ReplicaStopped', { partition: 'p2', table: 'orders', nodes: ['a'] }),
  ]
  t.deepEqual(shapeOf([...causes, unled('p1')]), [
    'down LogLost',
    'down p1 has no leader',
    'risk ReplicaStopped',
    'risk NodeDown',
  ])
  t.deepEqual(shapeOf([causes[2]!, unled('p2')]), ['down ReplicaStopped', '- p2 has no leader'])
})

test('starved processes explain silent nodes and a missing controller', t => {
  const starved = [['a'], []].map(nodes =>
    problem('ProcessStarved', { what: `${nodes[0] ?? 'server'} starves`, nodes }),
  )
  const others = [problem('NoController'), problem('NodeUnresponsive', { nodes: ['a'] })]
  t.deepEqual(shapeOf([...others, ...starved]), [
    'risk a starves',
    '- NodeUnresponsive',
    'risk server starves',
    '- NoController',
  ])
  t.is(diagnosisOf(starved).headline, 'Degraded: requests may be slow or time out')
})

test('the backup store explains late archives', t => {
  const problems = [problem('ArchiveLate', { table: 'orders' }), problem('BackupStoreUnavailable')]
  t.deepEqual(shapeOf(problems), ['risk BackupStoreUnavailable', '- ArchiveLate'])
})

test('a stalled request is told the cause, but only that of its own table', async t => {
  const clock = new ManualClock()
  let reads = 0
  const outages = outagesOf(withCauses([problem('LogLost', { level: 'down', table: 'orders' })]))
  const read = async () => (++reads === 1 ? outages : Promise.reject(new Error('no status')))
  const explain = withOutages(async () => {}, read, clock)
  const told = async (name: string, waitedMs: number, refusal = internalServerError()) => {
    await explain(refusal, refusal, [table({ name })], waitedMs)
    return refusal.message
  }
  t.is(await told('orders', 10), 'Internal server error')
  t.is(reads, 0, 'a quick failure does not read the status')
  t.regex(await told('orders', 5000), /^The log of a partition is lost/)
  t.is(await told('other', 5000), 'Internal server error')
  t.is(await told('orders', 5000, internalServerError('A known cause')), 'A known cause')
  t.is(reads, 1)
  await clock.advance(60_000)
  t.is(await told('orders', 5000), 'Internal server error', 'an old diagnosis is not repeated')
})

const pings = (...answers: boolean[]) => answers.map((answers, i) => ({ name: `n${i + 1}`, answers }))
const group = (third: Partial<PeerInfo> = {}): ClusterInfo => {
  const peer = { current: true, offline: false, active: 5e8, lag: 0 }
  return {
    leader: 'n1',
    replicas: [
      { ...peer, name: 'n2' },
      { ...peer, name: 'n3', ...third },
    ],
  }
}

test('NATS servers are judged by their leaders, and by pings if there is none', t => {
  const said = (...given: Parameters<typeof quorumOf>) =>
    quorumProblems({ ...quorumOf(...given), store: 'log' })[0]?.what
  const all = pings(true, true, true)
  t.is(said(all, [group({ current: false, lag: 3 })]), undefined, 'a replica under load')
  t.is(said(all, [group({ current: false, active: 0 })]), undefined, 'a new leader')
  t.is(said(pings(true, true, false), [group()]), undefined, 'a late ping')
  t.is(said(all, []), undefined, 'no stream yet')
  const silent = group({ active: 9e9 })
  t.is(said(pings(true, true, false), [group(), silent]), 'NATS lacks a server: n3 is down or unreachable')
  t.is(said(pings(true), [silent]), 'NATS lacks a server: n3 is down or unreachable', 'one URL for all')
  t.is(said(all, [silent]), 'NATS lacks a server: n3 is cut off or catching up')
  t.regex(said(pings(true, false, false), [undefined])!, /^NATS has no majority.*: n2, n3 are down/)
  t.regex(said(all, [group(), {}])!, /^NATS has no leader for some streams/)
  t.is(quorumOf(all, [{ leader: 'n1' }]).spare, 0, 'a stream with one replica')
})

test('NATS servers that disagree about their members, or have stopped JetStream, are named', t => {
  /** Each server counts so many members, or runs without JetStream if that is 0. */
  const statusOf = (...sizes: number[]) => {
    const views = sizes.map((cluster_size, i) => ({
      ...{ server_id: `${i}`, url: `http://n${i + 1}` },
      ...(cluster_size ? { meta_cluster: { ...group(), cluster_size } } : { disabled: true }),
    }))
    const quorum = quorumOf(pings(...sizes.map(() => true)), [group()], membershipOf(views, new Map()))
    const problems = quorumProblems({ ...quorum, store: 'log' }).map(({ reason, what }) => `${reason}: ${what}`)
    return [`${toleranceOf(quorum)} may fail`, ...problems].join('; ')
  }
  t.is(statusOf(6, 6, 6, 6, 6), '1 may fail')
  t.is(statusOf(3, 3, 3, 0, 0, 0), '1 may fail', 'a removed set')
  t.regex(
    statusOf(3, 3, 3, 6, 6, 6),
    /^0 may fail; NatsSplit: .* 3 according to n1, n2, n3, and 6 according to n4, n5, n6$/,
  )
  t.regex(statusOf(3, 3, 3, 3, 3, 3), /NatsSplit/)
  t.is(statusOf(3, 3, 0), '0 may fail; NatsServerDown: NATS lacks a server: n3 is running with JetStream stopped')
  t.is(quorumOf(pings(...Array(6).fill(true)), [], { replicas: 3 }).spare, 1, 'two sets without streams')
})

test('the best view of the zones counts', async t => {
  const nodes = ['cut', 'well'].map(node => ({ node, zone: node }))
  const asked: string[] = []
  const quorum = async ({ node }: NodeRecord) => {
    asked.push(node)
    return quorumOf(pings(true, node === 'well', false), [])
  }
  const deps = { reporters: { report: async () => [], quorum }, clock: new ManualClock() }
  t.like(await askForQuorum('log', nodes as NodeRecord[], deps), { spare: 0 })
  t.deepEqual(asked, ['cut', 'well'])
})

test('a member of etcd that was not asked is unknown, and not down', async t => {
  const members = ['1', '2', '3'].map(ID => ({ ID, name: `e${ID}` }))
  const client = (id: string | undefined) => {
    const answer = { header: { member_id: id }, leader: '1', raftIndex: 9, raftAppliedIndex: 9 }
    const status = async () => (id ? answer : Promise.reject(new Error('refused')))
    return { maintenance: { status }, cluster: { memberList: async () => ({ members }) } } as unknown as Etcd3
  }
  const read = async (...ids: (string | undefined)[]) => {
    const quorum = await new MemberReader(ids.map(() => 'http://user:secret@etcd:1')).read(ids.map(client))
    return [quorum.members.map(({ name, state }) => `${name} ${state}`).join(), toleranceOf(quorum)]
  }
  t.deepEqual(await read('1', '2', '3'), ['e1 up,e2 up,e3 up', 1])
  t.deepEqual(await read('1', undefined, '3'), ['e1 up,e2 down,e3 up', 0])
  t.deepEqual(await read('1'), ['e1 up,e2 unknown,e3 unknown', null])
  t.deepEqual(await read(undefined), ['etcd:1 down', 0])
})
