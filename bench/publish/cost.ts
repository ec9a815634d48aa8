/** What publishing costs the write path: a process that publishes takes turns with one that only records changes. */
import type { LoadResult, RunTask } from '../load.ts'
import { cpuMicroseconds, load, mainThreadMicroseconds } from '../process.ts'
import { median } from '../statistics.ts'
import { operationOf, tableOf } from '../workload.ts'
import { begin, publishing, type Servers } from './servers.ts'

/**
 * The figures are relative to a process that does not publish. CPU is per PutItem, for the main thread and for all
 * threads.
 */
export type Cost = { throughput: number; thread: number; processor: number }

const TASK = { connections: 64, seconds: 2, warmup: 0.4 }

export async function cost(setup: Servers, rounds: number): Promise<Cost> {
  const without = await asked(setup, [])
  const publisher = await asked(setup, publishing(setup))
  const relations: Cost[] = []
  for (let round = 0; round < rounds; round++) relations.push(relation(await turn(publisher), await turn(without)))
  const of = (part: keyof Cost) => median(relations.map(relation => relation[part]))
  return { throughput: of('throughput'), thread: of('thread'), processor: of('processor') }
}

type Asked = { pid: number; task: RunTask }

async function asked(setup: Servers, args: string[]): Promise<Asked> {
  const { port, process } = await begin(setup, args)
  const table = { ...tableOf(10_000, setup.bytes), viewType: 'NEW_AND_OLD_IMAGES' }
  await load({ kind: 'fill', port, table })
  return { pid: process.pid!, task: { kind: 'run', port, table, operation: operationOf('PutItem'), ...TASK } }
}

/** Puts a second, and microseconds for one. */
async function turn({ pid, task }: Asked): Promise<Cost> {
  const used = () => ({ thread: mainThreadMicroseconds(pid), processor: cpuMicroseconds([pid]) })
  const before = used()
  const result: LoadResult = await load(task)
  const after = used()
  const requests = result.perSecond * (task.seconds + task.warmup)
  return {
    throughput: result.perSecond,
    thread: (after.thread - before.thread) / requests,
    processor: (after.processor - before.processor) / requests,
  }
}

function relation(one: Cost, other: Cost): Cost {
  return {
    throughput: one.throughput / other.throughput,
    thread: one.thread / other.thread,
    processor: one.processor / other.processor,
  }
}
