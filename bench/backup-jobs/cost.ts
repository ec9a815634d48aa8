/** Measures what jobs cost in idle clusters. */
import { join } from 'node:path'
import { LARGE_POD_ENVIRONMENT, POD_ENVIRONMENT } from '../pod.ts'
import { CORES, processTree, residentMb } from '../process.ts'
import { table } from '../report.ts'
import { type Site, withSite } from '../site.ts'
import { median, medianRatio } from '../statistics.ts'
import { cpuSecondsOf, datasetOf, fillTable, type Job, jobsOf } from './jobs.ts'

export type CostOptions = { baseline: string; megabytes: number; rounds: number; partitions?: number }

/** `storage` and `servers` are CPU seconds, and `peaks` has the MiB of the largest process of each role. */
type Turn = { job: string; site: Site; seconds: number; storage: number; servers: number; peaks: number[] }

const JOBS = ['backup', 'restore']
const SETUP = { storageNodes: 3, servers: 2 }
/** With twelve partitions, each thread of a large pod builds a store. */
const PODS = { small: { environment: POD_ENVIRONMENT }, large: { environment: LARGE_POD_ENVIRONMENT, partitions: 12 } }

/** Runs each job once, with the settings of a pod. */
export function costInPod(megabytes: number, pod: keyof typeof PODS): Promise<string> {
  const dataset = datasetOf(megabytes)
  return withSite({ ...SETUP, ...PODS[pod] }, async site => {
    const lines: string[][] = []
    for (const job of jobsOf(site, dataset, await fillTable(site, dataset))) {
      const { seconds, storage, servers, peaks } = await turnOf(site, job)
      const cpu = storage + servers
      const figures = [megabytes / seconds, megabytes / cpu, (1e6 * cpu) / dataset.items, cpu / seconds, ...peaks]
      lines.push([job.name, ...figures.map(figure => figure.toFixed(1))])
      console.error(lines.at(-1)!.join(', '))
    }
    const head = ['job', 'MB/s', 'MB/s per core', 'CPU µs per item', `cores of ${CORES}`]
    return table([...head, 'storage MiB', 'server MiB'], lines)
  })
}

/** Clusters of this checkout and another take turns with a backup and a restore. */
export function compareCost(options: CostOptions): Promise<string> {
  const main = join(options.baseline, 'bin', 'tavola.js')
  const setup = { ...SETUP, partitions: options.partitions }
  return withSite({ ...setup, main }, other => withSite(setup, own => compare(own, other, options)))
}

async function compare(own: Site, other: Site, { megabytes, rounds }: CostOptions): Promise<string> {
  const dataset = datasetOf(megabytes)
  const sites = [other, own]
  const arns = await Promise.all(sites.map(site => fillTable(site, dataset)))
  const contestants = sites.map((site, at) => ({ site, jobs: jobsOf(site, dataset, arns[at]!) }))
  const turns: Turn[] = []
  for (let round = 0; round < rounds; round++)
    for (const { site, jobs } of round % 2 ? contestants.toReversed() : contestants)
      for (const job of jobs) if (JOBS.includes(job.name)) turns.push(await turnOf(site, job))

  const cpuOf = ({ storage, servers }: Turn) => storage + servers
  const perItem = (seconds: number) => ((1e6 * seconds) / dataset.items).toFixed(0)
  const lines = JOBS.flatMap(job => {
    const turnsOf = (site: Site) => turns.filter(turn => turn.job === job && turn.site === site)
    return sites.map(site => {
      const middle = (figure: (turn: Turn) => number) => median(turnsOf(site).map(figure))
      const cpu = turnsOf(site).map(cpuOf)
      return [
        ...[job, site === own ? 'this' : 'baseline', cpu.map(perItem).join(', ')],
        medianRatio(cpu, turnsOf(other).map(cpuOf)).toFixed(2),
        ...[perItem(middle(turn => turn.storage)), perItem(middle(turn => turn.servers))],
        middle(turn => megabytes / turn.seconds).toFixed(1),
        middle(turn => cpuOf(turn) / turn.seconds).toFixed(2),
        Math.max(...turnsOf(site).flatMap(turn => turn.peaks)).toFixed(0),
      ]
    })
  })
  const head = ['job', 'version', 'CPU µs per item, by round', 'ratio', 'storage µs', 'servers µs', 'MB/s']
  return table([...head, `cores of ${CORES}`, 'largest process, MiB'], lines)
}

async function turnOf(site: Site, { name, run, after }: Job): Promise<Turn> {
  const roles = [site.cluster.storage, site.cluster.servers].map(role => role.map(({ pid }) => pid!))
  const used = () => roles.map(pids => pids.flatMap(processTree).reduce((sum, pid) => sum + cpuSecondsOf(pid), 0))
  let peaks = [0, 0]
  const sample = setInterval(() => {
    peaks = roles.map((pids, role) => Math.max(peaks[role]!, ...pids.map(pid => residentMb(pid)!)))
  }, 1000)
  const [before, start] = [used(), performance.now()]
  await run().finally(() => clearInterval(sample))
  const seconds = (performance.now() - start) / 1000
  const [storage, servers] = used().map((total, role) => total - before[role]!) as [number, number]
  await after?.()
  return { job: name, site, seconds, storage, servers, peaks }
}
