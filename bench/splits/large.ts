/** Splits one large partition in three by raising its table's WarmThroughput, and follows the cleanup. */
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitFor, waitForSuccess } from '../../scripts/harness/wait.ts'
import { ask, askJson } from '../client.ts'
import { type Dataset, QUERY_ITEMS, TABLE } from '../disk/dataset.ts'
import { table } from '../report.ts'
import { type Site, withSite } from '../site.ts'
import { areActive } from '../table-status.ts'
import { createTable } from '../workload.ts'
import { preload, storesOf } from './preload.ts'
import { mixed, Traffic, type Window } from './traffic.ts'

const RATE = 300
const WINDOW_MS = 20_000
const PATIENCE = { limitMs: 3_600_000, pauseMs: 1000 }
const GOALS = { seconds: 20, waitMs: 2000, slowdown: 2 }
/** The space has returned when the stores of each node are at most this much larger than the parent was. */
const RETURNED = 1.1

export function largePartition(megabytes: number, minutes: number): Promise<string> {
  const dataset: Dataset = { items: megabytes * 1000, bytes: 1000, perKey: QUERY_ITEMS, order: 'collections' }
  return withSite({ storageNodes: 3, servers: 1 }, async site => {
    const { port } = site
    await ask(port, 'CreateTable', createTable({ name: TABLE, ...dataset }))
    await areActive(port, [TABLE])
    await preload(site, dataset)
    await waitForSuccess('the table has its items', async () => (await itemCount(port)) === dataset.items, PATIENCE)
    const before = await spaceOf(site)
    const traffic = new Traffic(port, () => mixed(dataset))
    const running = traffic.atRate(RATE)
    const during = async (work: () => Promise<unknown>) => work().then(() => traffic.takeWindow())
    await during(() => sleep(WINDOW_MS))
    const idle = await during(() => sleep(WINDOW_MS))
    const split = await during(async () => {
      await ask(port, 'UpdateTable', { TableName: TABLE, WarmThroughput: { WriteUnitsPerSecond: 5000 } })
      const isSplit = async () => (await site.table()).partitions.length === 3
      await waitFor('the split ends', isSplit, Boolean, { ...PATIENCE, pauseMs: 100 })
      // The requests that have waited for the switch end now.
      await sleep(500)
    })
    let [space, peak] = [before, before.used]
    const hasReturned = () => space.linked <= RETURNED * before.used
    const cleanup = await during(async () => {
      const end = performance.now() + minutes * 60_000
      do {
        await sleep(1000)
        space = await spaceOf(site)
        peak = Math.max(peak, space.used)
      } while (!hasReturned() && performance.now() < end)
    })
    const after = hasReturned() ? await during(() => sleep(WINDOW_MS)) : undefined
    traffic.stop()
    await running
    const sizes = [before.used, peak, (await spaceOf(site)).used].map(bytes => (bytes / 1e9).toFixed(2))
    return [
      report({ idle, split, cleanup, ...(after && { after }) }),
      `A node's stores took ${sizes[0]} GB before, ${sizes[1]} GB at most, and ${sizes[2]} GB at the end.`,
      ...(after ? [] : [`The cleanup has not ended. The children still have ${(space.linked / 1e9).toFixed(2)} GB.`]),
      `The table counts ${await itemCount(port)} of ${dataset.items} items in ${(await site.table()).partitions.length} partitions.`,
    ].join('\n')
  })
}

async function itemCount(port: number): Promise<number> {
  return (await askJson(port, 'DescribeTable', { TableName: TABLE })).Table.ItemCount
}

/** Returns the most that any node has. `linked` counts a file once for each of its names, and `used` only once. */
async function spaceOf(site: Site): Promise<{ used: number; linked: number }> {
  const most = { used: 0, linked: 0 }
  for (const { name } of site.cluster.storage) {
    const folder = storesOf(site, name)
    // Folders and files disappear meanwhile.
    const names = await waitForSuccess('the stores are listed', () => readdir(folder, { recursive: true }))
    const files = (await Promise.allSettled(names.map(name => stat(join(folder, name))))).flatMap(result =>
      result.status === 'fulfilled' ? result.value : [],
    )
    const sum = (some: Iterable<{ size: number }>) => [...some].reduce((sum, { size }) => sum + size, 0)
    most.linked = Math.max(most.linked, sum(files))
    most.used = Math.max(most.used, sum(new Map(files.map(file => [file.ino, file])).values()))
  }
  return most
}

function report(windows: Record<'idle' | 'split' | 'cleanup', Window> & { after?: Window }): string {
  const { idle, split, cleanup, after = idle } = windows
  const lines = Object.entries(windows).map(([name, { seconds, requests, failures, p50, p99, max }]) => [
    ...[name, seconds.toFixed(1), String(requests), String(failures)],
    ...[p50, p99, max].map(ms => ms.toFixed(1)),
  ])
  const slowdown = cleanup.p99 / ((idle.p99 + after.p99) / 2)
  const verdict = (isMet: boolean) => (isMet ? 'met' : 'MISSED')
  const isQuick = split.seconds < GOALS.seconds && split.failures === 0 && split.max <= GOALS.waitMs
  return [
    table(['phase', 'seconds', 'requests', 'failed', 'p50 ms', 'p99 ms', 'max ms'], lines),
    `Goal (a split in under ${GOALS.seconds} s, without a failure or a wait above 2 s): ${verdict(isQuick)}.`,
    `The cleanup's p99 is ${slowdown.toFixed(2)} times the idle one. Goal (${GOALS.slowdown}): ${verdict(slowdown <= GOALS.slowdown)}.`,
  ].join('\n')
}
