/**
 * Simulates clusters of 30 and 100 nodes with the real controller and modelled nodes, and prints the figures for
 * docs/reference/large-clusters.md, which describes the model.
 *
 *   --nodes 30,100   the clusters to simulate
 */
import { parseArgs } from 'node:util'
import { Cluster, isRepaired, isServed, type Phase, type Result, ZONES } from './large-cluster/cluster.ts'
import type { Nodes } from './large-cluster/nodes.ts'
import { choose } from './options.ts'
import { table } from './report.ts'

type Scenario = { title: string; nodes: number; volumeBytes: number; partitions: number; phases: Phase[] }

const TB = 1e12
/** No task may keep the controller's request thread for longer than this. */
const GOAL_MS = 50

const mixed = (rate: number, hot = 0) => ({ rate, writes: 0.2, hot })

const SELDOM_SPLITS = { splits: 600_000 }

const loseNode: Phase = {
  name: 'Lose a node',
  stepMs: 20_000,
  leastDelayMs: SELDOM_SPLITS,
  begin: nodes => nodes.kill(nodes.live.values().next().value!),
  isReached: isRepaired,
}

function adding(name: string, zones: string[]): Phase {
  const begin = (nodes: Nodes) => {
    for (const zone of zones) nodes.add(zone)
  }
  return { name, stepMs: 60_000, leastDelayMs: SELDOM_SPLITS, begin }
}

const MEDIUM: Scenario = {
  title: '30 nodes and 20 TB',
  nodes: 30,
  volumeBytes: 4 * TB,
  partitions: 1,
  phases: [
    {
      name: 'Grow from nothing',
      stepMs: 10_000,
      idleMs: 1_800_000,
      leastDelayMs: { moves: 120_000 },
      begin: nodes => (nodes.traffic = { rate: 60_000, writes: 1, grows: true }),
      isReached: ({ tableBytes }) => tableBytes >= 20 * TB,
      afterwards: nodes => (nodes.traffic = mixed(20_000)),
    },
    {
      name: 'Tenfold peak',
      stepMs: 10_000,
      idleMs: 30_000,
      begin: nodes => (nodes.traffic = mixed(200_000, 0.2)),
      isReached: isServed,
      forMs: 1_500_000,
    },
    { name: 'After the peak', stepMs: 60_000, idleMs: 300_000, begin: nodes => (nodes.traffic = mixed(20_000)) },
    loseNode,
    {
      name: 'Lose its zone',
      stepMs: 60_000,
      leastDelayMs: SELDOM_SPLITS,
      begin(nodes) {
        for (const node of nodes.live.values()) if (node.record.zone === 'a') nodes.kill(node)
      },
      isReached: isRepaired,
    },
    adding('Replace the zone', Array(10).fill('a')),
    adding('Double the cluster', Array(10).fill(ZONES).flat()),
    { ...loseNode, name: 'Lose one of 60 nodes' },
  ],
}

const LARGE: Scenario = {
  title: '100 nodes and 100 TB',
  nodes: 100,
  volumeBytes: 5 * TB,
  partitions: 15_000,
  phases: [
    {
      name: 'A million requests/s',
      stepMs: 10_000,
      begin: nodes => Object.assign(nodes, { tableBytes: 100 * TB, traffic: mixed(1e6) }),
      isReached: isServed,
    },
    loseNode,
    {
      // The table jumps to a size at which a third of its partitions are due.
      name: 'Five minutes of splits',
      stepMs: 5000,
      begin: nodes => (nodes.tableBytes = 140 * TB),
      forMs: 300_000,
    },
  ],
}

function time(ms: number | undefined): string {
  if (ms === undefined) return ''
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${(ms / 3_600_000).toFixed(1)} h`
}

const whole = (number: number) => Math.round(number).toLocaleString('en')
const percent = (share: number) => `${Math.round(100 * share)} %`

const TABLES: Record<string, (result: Result) => string>[] = [
  {
    Reached: ({ reachedMs }) => time(reachedMs),
    'At rest': ({ restMs }) => time(restMs),
    Nodes: ({ nodes }) => whole(nodes),
    Partitions: ({ partitions }) => whole(partitions),
    'Copied, TB': ({ copiedBytes }) => (copiedBytes / TB).toFixed(1),
    Transfers: ({ transfers }) => whole(transfers),
    'Fullest volume': ({ peakFill }) => percent(peakFill),
    Bytes: ({ bytesSkew }) => bytesSkew.toFixed(2),
    Work: ({ workSkew }) => workSkew.toFixed(2),
    'Busiest thread': ({ busiest }) => percent(busiest),
  },
  {
    'Keys written': ({ etcd }) => whole(etcd.keys),
    'Keys/s': ({ etcd }) => whole(etcd.keyRate),
    'KB/s': ({ etcd }) => whole(etcd.byteRate / 1000),
    'Largest commit, KB': ({ etcd }) => whole(etcd.largestCommit / 1000),
    'Stored, MB': ({ etcd }) => (etcd.storedBytes / 1e6).toFixed(1),
    'Moves, ms': ({ longestMs }) => whole(longestMs.get('moves')!),
    'Splits, ms': ({ longestMs }) => whole(longestMs.get('splits')!),
    'Table changes, ms': ({ longestMs }) => whole(longestMs.get('tables')!),
  },
]

const { values } = parseArgs({ options: { nodes: { type: 'string' } } })
const scenarios = new Map([MEDIUM, LARGE].map(scenario => [String(scenario.nodes), scenario]))
for (const { title, nodes, volumeBytes, partitions, phases } of choose('--nodes', values.nodes, scenarios)) {
  const cluster = new Cluster(volumeBytes)
  const results: Result[] = []
  await cluster.start(nodes, partitions)
  for (const phase of phases) {
    const result = await cluster.run(phase)
    const cells = TABLES.flatMap(columns => Object.values(columns).map(cell => cell(result)))
    console.error(`${Math.round(performance.now() / 1000)} s: ${[phase.name, ...cells].join(' | ')}`)
    results.push(result)
  }
  console.log(`\n## ${title}, simulated\n`)
  for (const columns of TABLES) {
    const lines = results.map(result => [result.name, ...Object.values(columns).map(cell => cell(result))])
    console.log(`${table(['Event', ...Object.keys(columns)], lines)}\n`)
  }
  const longest = Math.max(...results.flatMap(({ longestMs }) => [...longestMs.values()]))
  console.log(`The longest step took ${whole(longest)} ms, which ${longest <= GOAL_MS ? 'meets' : 'misses'} the goal.`)
}
