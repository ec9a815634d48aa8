/**
 * The crash campaign. Six workloads use one data folder at the same time, and share the kills of its process. After each
 * restart, each checks that it has lost nothing that was acknowledged, and that nothing is half done.
 */
import { type Random, randomOf } from '../../../scripts/harness/random.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { type Api, apiOf } from './api.ts'
import { type Deployment, oneProcess, wholeCluster } from './deployment.ts'
import { killOf } from './kill-points.ts'
import type { Counts, Setting, Workload } from './workload.ts'
import { startBulk } from './workloads/bulk.ts'
import { startCopies } from './workloads/copies.ts'
import { startItems } from './workloads/items.ts'
import { startStreams } from './workloads/streams.ts'
import { startTransactions } from './workloads/transactions.ts'
import { startTriggers } from './workloads/triggers.ts'

export type CrashOptions = {
  rounds: number
  seed: number
  /** The names of the workloads. By default, all run that can. */
  only?: string[]
  isCluster?: boolean
  report(line: string): void
}

type Named = [name: string, workload: Workload]

/** They start in this order, because `copies` copies the table of `items`. */
export const WORKLOADS: Record<string, (setting: Setting) => Promise<Workload>> = {
  items: startItems,
  transactions: startTransactions,
  streams: startStreams,
  triggers: startTriggers,
  copies: startCopies,
  bulk: startBulk,
}

/**
 * The other workloads assume that a write which was cut off cannot arrive after their check. A cluster does not promise
 * that, so the campaigns `faults` and `backups` judge such requests there.
 */
const ON_CLUSTERS = ['triggers', 'bulk']

/** Returns the counts of each workload. It throws at the first violation, and then keeps the files. */
export async function runCrashCampaign(options: CrashOptions): Promise<Record<string, Counts>> {
  const { rounds, seed, isCluster, report } = options
  const names = namesOf(options)
  const folder = await makeTempFolder()
  const deployment = await (isCluster ? wholeCluster(folder.path) : oneProcess(folder.path, names.includes('triggers')))
  let generators = 0
  const setting: Setting = { api: anyOf(deployment), deployment, newRandom: () => randomOf(seed, generators++) }
  const choices = setting.newRandom()
  const workloads: Named[] = []
  const counts: Record<string, Counts> = {}
  let stage = 'the start'
  try {
    for (const name of names) workloads.push([name, await WORKLOADS[name]!(setting)])
    for (let round = 0; round < rounds; round++) {
      stage = `round ${round + 1}`
      report(`${stage}: ${await playRound(round, workloads, deployment, choices, seed)}`)
    }
    stage = 'the end'
    await inAll(workloads, async (workload, name) => {
      counts[name] = await workload.finish()
    })
    await deployment.endInOrder()
  } catch (cause) {
    throw new Error(`The campaign has failed in ${stage} of seed ${seed}. Its files are in ${folder.path}.`, { cause })
  } finally {
    await inAll(workloads, workload => workload.close?.()).finally(() => deployment.killAll())
  }
  await folder.remove()
  for (const name of names) report(`${name}: ${textOf(counts[name]!)}`)
  return counts
}

function namesOf({ only, isCluster }: CrashOptions): string[] {
  const possible = isCluster ? ON_CLUSTERS : Object.keys(WORKLOADS)
  const unknown = only?.find(name => !possible.includes(name))
  if (unknown !== undefined) throw new Error(`"${unknown}" is not one of the workloads ${possible.join(', ')}.`)
  if (only?.includes('copies') && !only.includes('items')) throw new Error('The workload copies needs items too.')
  return possible.filter(name => only?.includes(name) ?? true)
}

/** Returns a description of the kill. */
async function playRound(
  round: number,
  workloads: Named[],
  deployment: Deployment,
  choices: Random,
  seed: number,
): Promise<string> {
  const [name, chooser] = workloads[(seed + round) % workloads.length]!
  const hasTransactions = workloads.some(([name]) => name === 'transactions')
  await inAll(workloads, workload => workload.prepare?.(round))
  let isOver = false
  const working = inAll(workloads, workload => workload.work(() => isOver))
  const killing = chooser
    .moment()
    .then(() => deployment.kill(hasTransactions ? killOf(seed + round, choices) : {}, choices))
    .finally(() => (isOver = true))
  // After a failure of the work, the kill must end too, or it would start a process that nobody stops.
  const [killed] = await Promise.all([killing, working]).finally(() => Promise.allSettled([killing]))
  await inAll(workloads, workload => workload.check?.())
  return `at a moment of ${name}, ${killed}`
}

async function inAll(
  workloads: Named[],
  step: (workload: Workload, name: string) => Promise<void> | undefined,
): Promise<void> {
  const take = ([name, workload]: Named): Promise<void> | undefined =>
    step(workload, name)?.catch(cause => {
      throw new Error(`The workload ${name} has failed.`, { cause })
    })
  await Promise.all(workloads.map(take))
}

/** Asks the servers in turn. */
function anyOf({ endpoints }: Deployment): Api {
  const apis = endpoints.map(endpoint => apiOf(endpoint))
  let next = 0
  return (operation, input) => apis[next++ % apis.length]!(operation, input)
}

function textOf(counts: Counts): string {
  return Object.entries(counts)
    .map(([what, count]) => `${count} ${what}`)
    .join(', ')
}
