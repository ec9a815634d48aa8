/** Runs the jobs on a table of one partition, one after the other, each between two windows without a job. */
import { cp, mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitForSuccess } from '../../scripts/harness/wait.ts'
import { syncFolder } from '../../server/base/files/filesystem.ts'
import { ask, askJson } from '../client.ts'
import { type Dataset, QUERY_ITEMS, TABLE } from '../disk/dataset.ts'
import { drop, readProc, residentMb } from '../process.ts'
import { table } from '../report.ts'
import { type Site, withSite } from '../site.ts'
import { preload, storesOf } from '../splits/preload.ts'
import { mixed, Traffic } from '../splits/traffic.ts'
import { areActive, remove, untilShown } from '../table-status.ts'
import { createTable } from '../workload.ts'

const RATE = 300
const WINDOW_MS = 12_000
const PATIENCE = { limitMs: 3_600_000, pauseMs: 250 }
const BUCKET = 'bench'
const COPY = 'copy'
/** The goals in MB per second. During every job, the p99 should be at most twice that without it. */
const GOALS: Record<string, number> = { backup: 25, restore: 15, import: 10 }

export function datasetOf(megabytes: number): Dataset {
  return { items: megabytes * 1000, bytes: 1000, perKey: QUERY_ITEMS, order: 'collections' }
}

/** Creates the table with its items, and returns its ARN. */
export async function fillTable(site: Site, dataset: Dataset): Promise<string> {
  await ask(site.port, 'CreateTable', createTable({ name: TABLE, ...dataset }))
  await areActive(site.port, [TABLE])
  await preload(site, dataset)
  const described = () => answerOf(site, 'DescribeTable', { TableName: TABLE })
  await waitForSuccess('the table has its items', async () => (await described()).ItemCount === dataset.items, PATIENCE)
  return (await described()).TableArn
}

export function timeJobs(megabytes: number): Promise<string> {
  const dataset = datasetOf(megabytes)
  return withSite({ storageNodes: 3, servers: 2 }, async site => {
    const { port, cluster } = site
    const arn = await fillTable(site, dataset)
    const limit = megabytes / (await secondsOfCopy(site))
    const traffic = new Traffic(port, () => mixed(dataset))
    const running = traffic.atRate(RATE)
    // The requests go to the first server, which started first and is the controller.
    const [controller, worker] = cluster.servers.map(({ pid }) => pid!) as [number, number]
    const during = async (work: () => Promise<unknown>) => {
      const peaks = { worker: 0, storage: 0 }
      const sample = setInterval(() => {
        peaks.worker = Math.max(peaks.worker, residentMb(worker)!)
        peaks.storage = Math.max(peaks.storage, ...cluster.storage.map(({ pid }) => residentMb(pid!)!))
      }, 2000)
      const cpuBefore = cpuSecondsOf(controller)
      traffic.takeWindow()
      await work().finally(() => clearInterval(sample))
      const window = traffic.takeWindow()
      return { ...window, ...peaks, cores: (cpuSecondsOf(controller) - cpuBefore) / window.seconds }
    }
    const idle = () => during(() => sleep(WINDOW_MS))
    await idle()
    let before = await idle()
    const lines: string[][] = []
    for (const { name, run, after } of jobsOf(site, dataset, arn)) {
      const busy = await during(run)
      await after?.()
      const later = await idle()
      const [rate, p99, cores] = [
        megabytes / busy.seconds,
        (before.p99 + later.p99) / 2,
        (before.cores + later.cores) / 2,
      ]
      const missed = [rate < (GOALS[name] ?? 0) && 'rate', busy.p99 > 2 * p99 && 'p99'].filter(Boolean)
      lines.push([
        ...[name, busy.seconds.toFixed(1), rate.toFixed(1), (rate / limit).toFixed(2), String(busy.failures)],
        ...[`${busy.p99.toFixed(1)} / ${p99.toFixed(1)}`, `${busy.cores.toFixed(2)} / ${cores.toFixed(2)}`],
        ...[
          busy.worker.toFixed(0),
          busy.storage.toFixed(0),
          missed.length > 0 ? `MISSED: ${missed.join(', ')}` : 'met',
        ],
      ])
      before = later
    }
    traffic.stop()
    await running
    const head = ['job', 'seconds', 'MB/s', 'of the copy', 'failed', 'p99 ms / idle', 'controller cores / idle']
    return [
      `${megabytes} MB of items. A synced copy of one replica's files reaches ${limit.toFixed(0)} MB/s.`,
      table([...head, 'other server MiB', 'storage MiB', 'goals'], lines),
    ].join('\n')
  })
}

export type Job = { name: string; run(): Promise<unknown>; after?(): Promise<void> }

export function jobsOf(site: Site, dataset: Dataset, TableArn: string): Job[] {
  const until = (operation: string, input: object, text: string) =>
    untilShown(site.port, operation, input, text, PATIENCE)
  const ended = async (operation: string, input: object) => {
    const text = await until(operation, input, '"EndTime"')
    if (!text.includes('"COMPLETED"')) throw new Error(`a job has failed: ${text}`)
  }
  const removeCopy = async () => {
    const { ItemCount } = await answerOf(site, 'DescribeTable', { TableName: COPY })
    if (ItemCount !== dataset.items) throw new Error(`the copy has ${ItemCount} of ${dataset.items} items`)
    await remove(site.port, COPY)
  }
  let [BackupArn, S3KeyPrefix] = ['', '']
  async function backup() {
    ;({ BackupArn } = await answerOf(site, 'CreateBackup', { TableName: TABLE, BackupName: 'bench' }))
    await until('DescribeBackup', { BackupArn }, '"AVAILABLE"')
  }
  async function restore() {
    await ask(site.port, 'RestoreTableFromBackup', { TargetTableName: COPY, BackupArn })
    await until('DescribeTable', { TableName: COPY }, '"TableStatus":"ACTIVE"')
  }
  async function base() {
    const PointInTimeRecoverySpecification = { PointInTimeRecoveryEnabled: true }
    await ask(site.port, 'UpdateContinuousBackups', { TableName: TABLE, PointInTimeRecoverySpecification })
    await until('DescribeContinuousBackups', { TableName: TABLE }, 'EarliestRestorableDateTime')
  }
  async function exportTable() {
    await mkdir(join(site.folder, 'buckets', BUCKET), { recursive: true })
    const { ExportArn } = await answerOf(site, 'ExportTableToPointInTime', { TableArn, S3Bucket: BUCKET })
    S3KeyPrefix = `AWSDynamoDB/${ExportArn.split('/').at(-1)}/data/`
    await ended('DescribeExport', { ExportArn })
  }
  async function importTable() {
    const { ImportArn } = await answerOf(site, 'ImportTable', {
      ...{
        S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix },
        InputFormat: 'DYNAMODB_JSON',
        InputCompressionType: 'GZIP',
      },
      TableCreationParameters: createTable({ name: COPY, ...dataset }),
    })
    await ended('DescribeImport', { ImportArn })
  }
  return [
    { name: 'backup', run: backup },
    { name: 'restore', run: restore, after: removeCopy },
    { name: 'recovery base', run: base },
    { name: 'export', run: exportTable },
    { name: 'import', run: importTable, after: removeCopy },
  ]
}

type Description = { ItemCount: number } & Record<'TableArn' | 'BackupArn' | 'ExportArn' | 'ImportArn', string>

/** Returns the only member of the answer. */
async function answerOf({ port }: Site, operation: string, input: object): Promise<Description> {
  return Object.values(await askJson(port, operation, input))[0] as Description
}

async function secondsOfCopy(site: Site): Promise<number> {
  const from = join(storesOf(site, site.cluster.storage[0]!.name), (await site.table()).partitions[0]!.id)
  const to = join(site.folder, 'synced-copy')
  const start = performance.now()
  await cp(from, to, { recursive: true })
  for (const name of await readdir(to, { recursive: true })) await syncFolder(join(to, name))
  const seconds = (performance.now() - start) / 1000
  await drop(to)
  return seconds
}

/** Unlike the sum over its threads, this includes the threads that have ended. Linux counts 100 ticks per second. */
export function cpuSecondsOf(pid: number): number {
  const [user, system] = readProc(`${pid}/stat`).split(') ')[1]!.split(' ').slice(11, 13)
  return (Number(user) + Number(system)) / 100
}
