/** Makes the jobs of tiny tables run as those of large ones do, and kills processes in each of their steps. */
import { readdirSync } from 'node:fs'
import pLimit from 'p-limit'
import type { Random } from '../../scripts/harness/random.ts'
import { sleep } from '../../server/base/clock.ts'
import type { StoreThread } from '../../server/cluster/storage-node/detached/store-threads.ts'
import { storeMethods } from '../../server/engine/detached/open-stores.ts'
import type { Engine } from '../../server/engine/store/engines/engine.ts'
import { JOB_STEPS, PARALLEL_JOBS } from '../../server/ports/metadata/keys.ts'
import { EXPORTED_FILES } from '../../server/services/backup/exports/export-run.ts'
import { IMPORTED_ROWS } from '../../server/services/backup/imports/import-source.ts'
import { REPLICATE } from '../../server/services/backup/loading/load-table.ts'
import { READ_INDEXES, READ_TABLE } from '../../server/services/backup/loading/read-back.ts'
import type { Host, RunWork } from '../../server/services/backup/parallel/job-threads.ts'
import type { Parallelism } from '../../server/services/backup/parallel/parallelism.ts'
import { RESTORED_ROWS } from '../../server/services/backup/restores/restore-source.ts'
import { FROZEN_ROWS } from '../../server/services/backup/snapshots/frozen-rows.ts'
import type { Driver } from './driver.ts'
import type { Process } from './environment/process.ts'
import type { History } from './history.ts'
import type { Json, World } from './world.ts'

/** The name for an attempt that has no step yet. It is freezing replicas, or beginning stores. */
const PLANNING = 'planning'
const STEPS = [PLANNING, FROZEN_ROWS, RESTORED_ROWS, IMPORTED_ROWS, READ_TABLE, READ_INDEXES, REPLICATE, EXPORTED_FILES]

/** The process dies `afterMs` after a job has begun the step, and is down for `ms`. `number` chooses the process. */
export type JobCrash = { step: string; victim: 'server' | 'node'; number: number; afterMs: number; ms: number }

export type JobSetup = Pick<Parallelism, 'smallBytes' | 'splitBytes' | 'saveMs'> & {
  /** The size of a snapshot's objects, and of the pages in which a store is read back. */
  pageBytes: number
  /** The longest time of a call to or from a thread. */
  threadMs: number
  crashes: JobCrash[]
}

const LOOK_MS = 10
/** The records of a job whose controller has died at its end stay for two minutes. */
const TIDY_MS = 200_000

/** `scale` multiplies the sizes for a table with more data. */
export function drawJobs(choices: Random, scale: number, victims: JobCrash['victim'][], steps = STEPS): JobSetup {
  const threadMs = choices.pick([5, 30, 100])
  const crashOf = (step: string): JobCrash => ({
    step,
    victim: choices.pick(victims),
    number: choices.below(1000),
    afterMs: choices.below(choices.pick([1, 2, 8]) * threadMs),
    ms: choices.between(10, 1000),
  })
  return {
    smallBytes: choices.weighted([
      [8, 20],
      [3, 200],
      [1, 1024 * 1024],
    ]),
    splitBytes: scale * choices.pick([3000, 30_000]),
    saveMs: choices.pick([0, threadMs, 2000]),
    pageBytes: scale * choices.pick([100, 400]),
    threadMs,
    crashes: steps.filter(() => choices.chance(0.6)).map(crashOf),
  }
}

/** Any server may run the parts, because all have the same store and buckets. */
export function parallelismOf(process: Process, { threadMs, smallBytes, splitBytes, saveMs, pageBytes }: JobSetup) {
  const slowed = ([name, call]: [string, Host[string]]) => [
    name,
    (...args: never[]) => sleep(process.clock, process.choices.below(threadMs)).then(() => call(...args)),
  ]
  const onThread: RunWork = (work, input, host) => work(input, Object.fromEntries(Object.entries(host).map(slowed)))
  return { smallBytes, splitBytes, saveMs, pageBytes, onThread, hasOwnStore: false, hasOwnBuckets: false }
}

/** Calls take simulated time, and begin in their order, as on a thread. */
export function storeThreadOf(process: Process, engine: Engine, { threadMs, pageBytes }: JobSetup): StoreThread {
  const methods = storeMethods(engine, { pageBytes })
  const inOrder = pLimit(1)
  async function call(name: string, ...args: unknown[]) {
    await inOrder(() => sleep(process.clock, process.choices.below(threadMs)))
    return Reflect.get(methods, name)(...args)
  }
  return { call, close: async () => {} }
}

/** The crashes outlast the other faults, because the jobs do. The returned function ends them. */
export function crashInSteps(world: World, history: History, { crashes }: JobSetup): () => void {
  const { time, metadata } = world
  const waiting = new Set(crashes)
  const down = new Set<() => void>()
  let isOver = false

  function stepNamed(name: string): Json {
    const stepOf = (attempt: string) => metadata.entries.get(JOB_STEPS + attempt)?.value ?? `{"name":"${PLANNING}"}`
    const steps = metadata.list(PARALLEL_JOBS).map(({ key }) => JSON.parse(stepOf(key.slice(PARALLEL_JOBS.length))))
    return steps.find(step => step.name === name)
  }

  function strike(crash: JobCrash): void {
    const step = stepNamed(crash.step)
    if (isOver) return
    // The step was too short, so the crash waits for the next job, and comes sooner.
    if (!step) return void waiting.add({ ...crash, afterMs: Math.floor(crash.afterMs / 4) })
    const isNode = crash.victim === 'node'
    const names = isNode ? (nodesOf(step.plan) ?? [...world.nodes.keys()]) : [...world.servers.keys()]
    const name = names[crash.number % names.length]
    if (name === undefined) return
    world.trace.note(`fault: ${name} dies in the step ${crash.step}`)
    history.count(`${crash.victim} crashed in ${crash.step}`)
    if (isNode) world.killNode(name, 'power cut')
    else world.killServer(name)
    const start = () => down.delete(start) && (isNode ? world.startNode(name) : world.startServer(name))
    down.add(start)
    time.after(crash.ms, start)
  }

  function look(): void {
    if (isOver) return
    for (const crash of waiting) {
      if (!stepNamed(crash.step)) continue
      waiting.delete(crash)
      time.after(crash.afterMs, () => strike(crash))
    }
    time.after(LOOK_MS, look)
  }

  look()
  return () => {
    isOver = true
    for (const start of down) start()
  }
}

/** Returns the nodes that have the detached stores of a plan. */
function nodesOf(plan: Json): string[] | undefined {
  if (plan?.replicas) return Object.values<string[]>(plan.replicas).map(([builder]) => builder!)
  return plan?.parts?.flatMap(({ nodes }: Json) => nodes)
}

/** Waits until the jobs have left neither records nor detached stores. */
export function checkJobsEnded(driver: Driver): void {
  const { world } = driver
  const keys = () => [PARALLEL_JOBS, 'job-'].flatMap(prefix => world.metadata.list(prefix)).map(({ key }) => key)
  const files = () => [...world.nodes.keys()].flatMap(node => readdirSync(world.disk(node).folder))
  const left = () => [...keys(), ...files().filter(name => /\.(frozen|building|built)$/.test(name))]
  driver.waitForNo('the jobs have left nothing', left, 500, TIDY_MS)
}
