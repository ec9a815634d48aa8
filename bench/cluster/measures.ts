/** The measurements of the cluster benchmark. Each starts and stops its own cluster. */
import { setTimeout as sleep } from 'node:timers/promises'
import { ask } from '../client.ts'
import { launch, stopAll, TAVOLA } from '../contestants.ts'
import type { LoadResult, RunTask } from '../load.ts'
import { cpuMicroseconds, load } from '../process.ts'
import { median } from '../statistics.ts'
import { type BenchTable, createTable, OPERATIONS } from '../workload.ts'
import { appended, areActive, busyShare, type Deployment, startDeployment } from './deployment.ts'
import { logFloor } from './logfloor.ts'
import { measureStops, type Stop } from './stops.ts'

export type Bench = {
  table: BenchTable
  rounds: number
  seconds: number
  connections: number
  /** The first of the hundred ports that the cluster uses. */
  port: number
  disk: string | undefined
}

/** Milliseconds; medians of the rounds. */
export type Light = { p50: number; p99: number }
/** `cpu` is the microseconds per request of API servers and storage nodes together. */
export type Heavy = { perSecond: number; cpu: number }
export type Side = { light: Light; heavy: Heavy }
export type OperationFigures = { embedded: Side; cluster: Side }

export type NodesFigures = {
  nodes: number
  get: OperationFigures
  put: OperationFigures
  /** The puts per log append at full load. */
  putsPerAppend: number
  /** The latency of puts at half of the cluster's capacity. */
  halfLoad: Light
  /** The latency of the log alone, at the same rates and entry sizes. */
  floor: { light: Light; halfLoad: Light }
}
/** `idle` is the share of a core that is used without load. */
export type GrowthPoint = { partitions: number; get: Heavy; put: Heavy; idle: number }
export type Figures = {
  nodes: NodesFigures[]
  growth: GrowthPoint[] | undefined
  /** Milliseconds without an acknowledged put after the kill of a storage node. */
  failover: number[] | undefined
  stops: Stop[] | undefined
}

type Target = { port: number; pids(): number[] }

const GET = { operation: 'GetItem', more: { ConsistentRead: true } } as const
const PUT = { operation: 'PutItem' } as const
const WARMUP = 0.5
const PARTITIONS = 3
const STOP_PARTITIONS = 12
/** The time for leases to expire and for the killed node to catch up. */
const RECOVERY_MS = 8000
const FAILOVER_MS = 30_000

/** Embedded and cluster take turns. */
export async function measureNodes(bench: Bench, nodes: number): Promise<NodesFigures> {
  const embedded = await launch(TAVOLA, 1, bench.disk)
  const deployment = await startDeployment({ port: bench.port, storageNodes: nodes, disk: bench.disk }, bench.table)
  try {
    await load({ kind: 'fill', port: embedded.port, table: bench.table })
    const alone: Target = { port: embedded.port, pids: () => [embedded.process.pid!] }
    const get = await compare(bench, alone, deployment, GET)
    const before = await appended(deployment)
    const put = await compare(bench, alone, deployment, PUT)
    const putsPerAppend = put.requests / ((await appended(deployment)) - before)
    const rate = put.cluster.heavy.perSecond / 2
    return { nodes, get, put, putsPerAppend, ...(await besideFloor(bench, deployment, rate)) }
  } finally {
    await deployment.stop()
    await stopAll([embedded])
  }
}

/** Alternates between puts and direct log appends at the given rate. */
async function besideFloor(
  bench: Bench,
  deployment: Deployment,
  rate: number,
): Promise<Pick<NodesFigures, 'halfLoad' | 'floor'>> {
  const { connections, seconds, table } = bench
  const bare = { bytes: table.bytes, seconds }
  const [puts, alone, half]: [Light[], Light[], Light[]] = [[], [], []]
  for (let round = 0; round < bench.rounds; round++) {
    puts.push(await run(bench, deployment, { ...PUT, rate, connections }))
    alone.push(await logFloor(deployment, { ...bare, streams: 1 }))
    half.push(await logFloor(deployment, { ...bare, streams: PARTITIONS, rate }))
  }
  return { halfLoad: lightOf(puts), floor: { light: lightOf(alone), halfLoad: lightOf(half) } }
}

/** Measures graceful stops. The table has enough partitions for every node to lead some. */
export async function stopNodes(bench: Bench, times: number, main?: string): Promise<Stop[]> {
  const { port, disk, table } = bench
  const deployment = await startDeployment({ port, storageNodes: 3, disk, partitions: STOP_PARTITIONS, main }, table)
  try {
    return await measureStops(deployment, table, times)
  } finally {
    await deployment.stop()
  }
}

/** Measures CPU per request and without load, with and without additional idle tables. */
export async function measureGrowth(bench: Bench, tables: number): Promise<GrowthPoint[]> {
  const deployment = await startDeployment({ port: bench.port, storageNodes: 3, disk: bench.disk }, bench.table)
  try {
    // Code that is not compiled yet costs several times as much.
    await growthPoint(bench, deployment, PARTITIONS)
    const points = [await growthPoint(bench, deployment, PARTITIONS)]
    const names = Array.from({ length: tables }, (_, i) => `Idle.${i}`)
    for (const name of names) await ask(deployment.port, 'CreateTable', createTable({ ...bench.table, name }))
    await areActive(deployment.port, names)
    points.push(await growthPoint(bench, deployment, PARTITIONS * (1 + tables)))
    return points
  } finally {
    await deployment.stop()
  }
}

/** Kills one storage node after the other, each of which leads some of the partitions, while puts go on. */
export async function measureFailover(bench: Bench, times: number): Promise<number[]> {
  const deployment = await startDeployment({ port: bench.port, storageNodes: 3, disk: bench.disk }, bench.table)
  try {
    const gaps: number[] = []
    for (let i = 0; i < times; i++) {
      const node = deployment.cluster.storage[i % deployment.cluster.storage.length]!
      const killed = performance.now()
      await node.kill()
      gaps.push(await untilAllServe(bench, deployment, killed))
      await node.start()
      await sleep(RECOVERY_MS)
    }
    return gaps
  } finally {
    await deployment.stop()
  }
}

async function compare(bench: Bench, alone: Target, cluster: Target, what: Pick<RunTask, 'operation' | 'more'>) {
  const results = { embedded: rounds(), cluster: rounds() }
  let requests = 0
  for (let round = 0; round < bench.rounds; round++) {
    for (const [name, target] of [['embedded', alone] as const, ['cluster', cluster] as const]) {
      const light = await run(bench, target, { ...what, connections: 1 })
      const heavy = await run(bench, target, { ...what, connections: bench.connections })
      results[name].light.push(light)
      results[name].heavy.push(heavy)
      if (name === 'cluster') requests += light.all + heavy.all
    }
  }
  return { embedded: sideOf(results.embedded), cluster: sideOf(results.cluster), requests }
}

async function growthPoint(bench: Bench, deployment: Deployment, partitions: number): Promise<GrowthPoint> {
  const heavy = async (what: Pick<RunTask, 'operation' | 'more'>) => {
    const results: Run[] = []
    for (let round = 0; round < bench.rounds; round++)
      results.push(await run(bench, deployment, { ...what, connections: bench.connections }))
    return heavyOf(results)
  }
  const [get, put] = [await heavy(GET), await heavy(PUT)]
  await sleep(RECOVERY_MS)
  return { partitions, get, put, idle: await busyShare(deployment.pids(), bench.seconds * bench.rounds) }
}

/** Returns the milliseconds from `since` until every partition has accepted a put. The keys cover all partitions. */
async function untilAllServe({ table }: Bench, { port }: Deployment, since: number): Promise<number> {
  const puts = Array.from({ length: 20 * PARTITIONS }, (_, i) =>
    OPERATIONS.PutItem.request(table, (i * 997) % table.items),
  )
  await Promise.all(
    puts.map(async put => {
      while (performance.now() < since + FAILOVER_MS)
        if (
          await ask(port, 'PutItem', put).then(
            () => true,
            () => false,
          )
        )
          return
      throw new Error('a partition has no leader half a minute after a node died')
    }),
  )
  return performance.now() - since
}

type Task = Pick<RunTask, 'operation' | 'more' | 'rate' | 'connections'>
/** `all` estimates the number of requests including the warm-up. */
type Run = LoadResult & { cpu: number; all: number }

async function run({ table, seconds }: Bench, { port, pids }: Target, task: Task): Promise<Run> {
  const before = cpuMicroseconds(pids())
  const result = await load({ kind: 'run', port, table, seconds, warmup: WARMUP, ...task })
  const all = (result.requests * (seconds + WARMUP)) / seconds
  return { ...result, all, cpu: (cpuMicroseconds(pids()) - before) / all }
}

function rounds(): { light: Run[]; heavy: Run[] } {
  return { light: [], heavy: [] }
}

function sideOf({ light, heavy }: ReturnType<typeof rounds>): Side {
  return { light: lightOf(light), heavy: heavyOf(heavy) }
}

function lightOf(runs: Light[]): Light {
  return { p50: median(runs.map(({ p50 }) => p50)), p99: median(runs.map(({ p99 }) => p99)) }
}

function heavyOf(runs: Run[]): Heavy {
  return { perSecond: median(runs.map(({ perSecond }) => perSecond)), cpu: median(runs.map(({ cpu }) => cpu)) }
}
