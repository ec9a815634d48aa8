/** The reasons for which a cluster splits partitions, and what its status says if it cannot. */
import test, { type ExecutionContext } from 'ava'
import { silent } from '../../../server/base/logger.ts'
import { systemRandom } from '../../../server/base/random.ts'
import { AutoSplit } from '../../../server/cluster/controller/resharding/autosplit.ts'
import type { TableChange, Tables } from '../../../server/cluster/state/database.ts'
import { readProcessProblems } from '../../../server/cluster/state/health/process-problems.ts'
import type { Leaders } from '../../../server/cluster/state/leaders.ts'
import { PROTOCOL } from '../../../server/cluster/state/protocol.ts'
import { nodeKey, partitionKey } from '../../../server/cluster/state/records.ts'
import type { ReplicaReport } from '../../../server/cluster/state/reports/replica-reports.ts'
import { overNodes } from '../../../server/cluster/state/tables/placement.ts'
import { partitionsFor } from '../../../server/data/capacity/demand.ts'
import type { TableRecord } from '../../../server/data/model/table.ts'
import type { PartitionStatistics } from '../../../server/engine/replica/load/statistics.ts'
import { LocalMetadata } from '../../../server/ports/metadata/local/local.ts'
import { ManualClock } from '../../helpers/manual-clock.ts'
import { cut, globalIndex, table } from '../cluster/fixtures.ts'

const GIB = 1024 ** 3
const NODES = ['a', 'b', 'c', 'd']

/** Each partition gets `rate` requests per second, and its process `processRate`. */
type Given = {
  record?: Partial<TableRecord>
  statistics?: Partial<PartitionStatistics>
  report?: Partial<ReplicaReport>
  rate?: number
  processRate?: number
  busy?: number
  volumeBytes?: number
  seconds?: number
  protocol?: number
  replicas?: string[]
}

/** Checks a table every five seconds, and returns what has begun: the numbers of parents and children, and the problems. */
async function outcomeOf(t: ExecutionContext, given: Given) {
  const {
    rate = 0,
    processRate = rate,
    busy = 0,
    volumeBytes,
    seconds = 0,
    protocol = PROTOCOL,
    replicas = NODES,
  } = given
  const metadata = new LocalMetadata(':memory:', systemRandom)
  t.teardown(() => metadata.close())
  let record = table({ partitions: cut(1), ...given.record })
  const puts = [
    ...NODES.map(node => ({ key: nodeKey(node), value: JSON.stringify({ node, pool: 'default', protocol }) })),
    ...record.partitions.map(({ id }) => ({ key: partitionKey(id), value: JSON.stringify({ id, replicas }) })),
  ]
  await metadata.commit({ guards: [], puts })
  const clock = new ManualClock()
  const start = clock.monotonic()
  const counted = (perSecond: number) => (perSecond * (clock.monotonic() - start)) / 1000
  const quantiles = Array.from({ length: 31 }, (_, i) => (i + 1) * 2 ** 27)
  const statistics = (): PartitionStatistics => ({
    ...{ items: 1, bytes: 1, local: {}, canFork: true, heat: { requests: counted(rate), quantiles } },
    process: { busy, volumeBytes, requests: counted(processRate) },
    ...given.statistics,
  })
  const reportOf = ({ id }: { id: string }): ReplicaReport => {
    return { partition: id, state: 'following', applied: 1, end: 1, bytes: statistics().bytes, busy, ...given.report }
  }
  const change = async (_: string, change: TableChange) => (record = change(record, clock.now()))
  const task = new AutoSplit(
    {
      ...{ metadata, clock, random: systemRandom, logger: silent, placement: overNodes(metadata, 3, 1) },
      tables: { list: () => [record.name], find: () => record, change } as unknown as Tables,
      leaders: { find: () => ({ statistics }) } as unknown as Leaders,
      reporters: { report: async () => record.partitions.map(reportOf) },
    },
    { splitBytes: 10 * GIB, splitRate: 3000, idleMs: 10_000 },
  )
  for (let passed = 0; passed <= seconds && !record.resharding; passed += 5) {
    const checked = task.check()
    await (protocol === PROTOCOL ? checked : checked.catch(error => t.regex(error.message, /a version before 0\.8/)))
    await clock.advance(5000)
  }
  const { parents, children, forksUntil } = record.resharding ?? {}
  if (children?.length === 1) t.is(record.resharding!.sealMs, 3000)
  const begun = parents ? [`${parents.length} ${forksUntil ? 'fork' : 'copy'} into ${children!.length}`] : []
  const problems = await readProcessProblems(metadata, clock.now())
  return [...begun, ...problems.map(({ what }) => what.split(', but ')[1])].join('; ')
}

const warm = (read: number, write: number) => ({ warmThroughput: { read, write } })

test('capacity asks for partitions, but the default of on-demand tables does not', t => {
  const of = (more: Partial<TableRecord>) => partitionsFor(table({ throughput: { read: 0, write: 0 }, ...more }))
  t.deepEqual([warm(12_000, 4000), warm(12_000, 4001), warm(30_000, 4000), warm(5, 5)].map(of), [1, 5, 10, 1])
  t.is(of({ ...warm(12_000, 4000), throughput: { read: 12_000, write: 10 } }), 4)
})

const big = { bytes: 11 * GIB }
const saturated = { rate: 500, busy: 0.9, seconds: 40 }
const cleaning: Given = { ...saturated, statistics: { hasForeignRows: true }, report: { busy: 0.2 } }
const building = { globalIndexes: [globalIndex('g', { status: 'CREATING', backfilling: true, partitions: cut(1) })] }

const CASES: [string, Given, string][] = [
  ['a table that announces nothing keeps one partition', { record: warm(12_000, 4000), seconds: 60 }, ''],
  ['demand is bounded by the nodes', { record: warm(90_000, 4000) }, '1 fork into 4'],
  [
    'an index has its own demand',
    { record: { globalIndexes: [globalIndex('g', { ...warm(1, 3000), partitions: cut(1) })] } },
    '1 fork into 3',
  ],
  ['idle partitions are merged', { record: { partitions: cut(5) }, seconds: 20 }, '2 copy into 1'],
  [
    'no merge begins beside a process below the floor',
    { record: { partitions: cut(5) }, seconds: 20, protocol: 11 },
    '',
  ],
  ['no merge begins while a node is down', { record: { partitions: cut(5) }, seconds: 20, replicas: ['a', 'e'] }, ''],
  ['merges keep what is demanded', { record: { partitions: cut(5), ...warm(15_000, 1) }, seconds: 20 }, ''],
  [
    'merges keep what takes a noticeable share of a thread',
    { record: { partitions: cut(5) }, rate: 200, busy: 0.4, seconds: 20 },
    '',
  ],
  ['several large partitions fork at once', { record: { partitions: cut(3) }, statistics: big }, '3 fork into 9'],
  [
    'without forks, one is copied',
    { record: { partitions: cut(3) }, statistics: { ...big, canFork: undefined } },
    '1 copy into 3',
  ],
  [
    'a small volume lowers the size limit',
    { statistics: { bytes: 1.3 * GIB }, volumeBytes: 10 * GIB },
    '1 fork into 3',
  ],
  ['a large volume does not', { statistics: { bytes: 1.3 * GIB }, volumeBytes: 20 * GIB }, ''],
  ['a saturated leader is relieved by all nodes with room', { ...saturated, report: { busy: 0.2 } }, '1 fork into 5'],
  ['the cleanup after a split causes no further split', cleaning, ''],
  ['a leader without any idle time splits during its cleanup', { ...cleaning, busy: 0.98 }, '1 fork into 5'],
  ['a short saturation is ignored', { ...saturated, seconds: 20, report: { busy: 0.2 } }, ''],
  [
    'a partition is not blamed for the requests of others',
    { ...saturated, processRate: 5000, report: { busy: 0.2 } },
    '',
  ],
  [
    'a new child is not blamed',
    { ...saturated, record: { partitions: [{ ...cut(1)[0]!, base: 1 }] }, report: { busy: 0.2 } },
    '',
  ],
  ['the status names a pool without room', saturated, 'its leader is saturated, and no other node has room'],
  [
    'the status names a single key',
    { statistics: { ...big, hashes: { least: 7, greatest: 7 } } },
    'its items or requests belong to one partition key',
  ],
  ['no split begins beside a process below the floor', { statistics: big, protocol: 13 }, ''],
  ['a table is split while an index is being built', { statistics: big, record: building }, '1 fork into 3'],
  [
    'splits share the disk',
    { record: { partitions: cut(2) }, statistics: big, report: { room: 30e9 } },
    '1 fork into 3; a has 30.0 GB of disk left, and needs 47.2 GB',
  ],
  [
    'without hard links, each child needs room',
    { statistics: big, report: { room: 40e9, lacksHardLinks: true } },
    'a has 40.0 GB of disk left, and needs 47.2 GB',
  ],
]

for (const [title, given, expected] of CASES) test(title, async t => void t.is(await outcomeOf(t, given), expected))
