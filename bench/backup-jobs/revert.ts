/** Damages a tenth of a table, and times its revert against a restore, beside requests of its own and of another account. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitFor, waitForSuccess } from '../../scripts/harness/wait.ts'
import { ask, askJson, NEIGHBOUR_KEY, type Request, sendAll } from '../client.ts'
import { below, type Dataset, itemText, placeOf, TABLE } from '../disk/dataset.ts'
import { POD_ENVIRONMENT } from '../pod.ts'
import { residentMb } from '../process.ts'
import { table } from '../report.ts'
import { type Site, withSite } from '../site.ts'
import { mixed, Traffic } from '../splits/traffic.ts'
import { untilShown } from '../table-status.ts'
import { createTable } from '../workload.ts'
import { datasetOf, fillTable, jobsOf } from './jobs.ts'

/** As in the chart, capacity is enforced, and jobs yield to requests. */
const environment = { ...POD_ENVIRONMENT, TAVOLA_ENFORCE_CAPACITY: 'yes', TAVOLA_SPLIT_RATE: '0' }
const DAMAGED_SHARE = 10
const BATCH = 25
const NEIGHBOUR_RATE = 100
const WINDOW_MS = 12_000
const PATIENCE = { limitMs: 1_800_000, pauseMs: 250 }

export function timeRevert(megabytes: number): Promise<string> {
  const dataset = datasetOf(megabytes)
  return withSite({ storageNodes: 3, servers: 2, partitions: 3, environment }, async site => {
    const { port, cluster } = site
    const arn = await fillTable(site, dataset)
    await jobsOf(site, dataset, arn)
      .find(({ name }) => name === 'recovery base')!
      .run()
    const rate = Math.round((await bestRate(site, dataset)) / 8)
    const RevertFromTime = Date.now() / 1000
    await sendAll(port, 4, damage(dataset))
    const period = { RevertFromTime, RevertToTime: Date.now() / 1000 + 0.001 }

    const own = new Traffic(port, () => mixed(dataset))
    const neighbour = await neighbourOf(site)
    const running = Promise.all([own.atRate(rate), neighbour.atRate(NEIGHBOUR_RATE)])
    const lines: string[][] = []
    async function measure(name: string, work: () => Promise<unknown>): Promise<void> {
      let peak = 0
      const sample = setInterval(
        () => (peak = Math.max(peak, ...cluster.servers.map(({ pid }) => residentMb(pid!)!))),
        1000,
      )
      for (const each of [own, neighbour]) each.takeWindow()
      await work().finally(() => clearInterval(sample))
      const [mine, other] = [own.takeWindow(), neighbour.takeWindow()]
      const figures = [mine.seconds, mine.p99, other.p99].map(figure => figure.toFixed(1))
      lines.push([name, ...figures, String(mine.failures + other.failures), peak.toFixed(0)])
      console.error(lines.at(-1)!.join(', '))
    }
    await sleep(WINDOW_MS)
    await measure('no job', () => sleep(WINDOW_MS))
    await measure('revert: reading the history', () => revert(site, { ...period, DryRun: true }))
    await measure('revert: writing', () => revert(site, period))
    await measure('no job', () => sleep(WINDOW_MS))
    await measure('restore', () => restore(site, RevertFromTime))
    for (const each of [own, neighbour]) each.stop()
    await running
    return [
      `${dataset.items / DAMAGED_SHARE} of ${dataset.items} items are damaged, and their table gets ${rate} requests per second.`,
      table(['job', 'seconds', 'p99 ms', 'p99 ms of another account', 'failed', 'server MiB'], lines),
    ].join('\n')
  })
}

async function bestRate({ port }: Site, dataset: Dataset): Promise<number> {
  const traffic = new Traffic(port, () => mixed(dataset))
  const running = traffic.saturate(64)
  await sleep(WINDOW_MS / 2)
  traffic.takeWindow()
  await sleep(WINDOW_MS / 2)
  const { requests, seconds } = traffic.takeWindow()
  traffic.stop()
  await running
  return requests / seconds
}

/** Replaces one random item of every ten, so that every object of the snapshot has some. */
function* damage(dataset: Dataset): Generator<Request> {
  for (let first = 0; first < dataset.items; first += BATCH * DAMAGED_SHARE) {
    const puts = Array.from({ length: BATCH }, (_, at) => {
      const [collection, sk] = placeOf(dataset, first + at * DAMAGED_SHARE + below(DAMAGED_SHARE))
      return `{"PutRequest":{"Item":${itemText(dataset, collection, sk, below(1e6))}}}`
    })
    yield ['BatchWriteItem', `{"RequestItems":{"${TABLE}":[${puts.join()}]}}`]
  }
}

/** Returns traffic that reads and writes a small table of another account. It uses the second server, so both have requests. */
async function neighbourOf({ port }: Site): Promise<Traffic> {
  const dataset = datasetOf(1)
  await ask(port, 'CreateTable', createTable({ name: TABLE, ...dataset }), NEIGHBOUR_KEY)
  const isActive = async () =>
    (await ask(port, 'DescribeTable', { TableName: TABLE }, NEIGHBOUR_KEY)).includes('"ACTIVE"')
  await waitForSuccess('the table of the other account is active', isActive, PATIENCE)
  return new Traffic(port + 1, () => mixed(dataset), NEIGHBOUR_KEY)
}

async function revert({ port }: Site, input: object): Promise<void> {
  const call = async (name: string, body: object) =>
    (await askJson(port, name, body, 'reverter')).BulkOperationDescription
  const { BulkOperationArn } = await call('StartBulkRevertItems', {
    TableName: TABLE,
    ClientToken: randomUUID(),
    ...input,
  })
  const describe = () => call('DescribeBulkOperation', { BulkOperationArn })
  const ended = await waitFor('the revert has ended', describe, ({ EndTime }) => EndTime !== undefined, PATIENCE)
  if (ended.FailureMessage) throw new Error(ended.FailureMessage)
  console.error(JSON.stringify(ended.Revert))
}

async function restore({ port }: Site, RestoreDateTime: number): Promise<void> {
  await ask(port, 'RestoreTableToPointInTime', { SourceTableName: TABLE, TargetTableName: 'copy', RestoreDateTime })
  await untilShown(port, 'DescribeTable', { TableName: 'copy' }, '"TableStatus":"ACTIVE"', PATIENCE)
}
