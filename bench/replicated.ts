/**
 * `npm run bench -- replicated` compares a cluster with another version, PostgreSQL, MongoDB and ExtendDB, each with
 * three copies of the data. Only one of them exists at a time, so that none disturbs another. See README.md.
 */

import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { type Dataset, QUERY_ITEMS } from './disk/dataset.ts'
import { verdictTable } from './disk/report.ts'
import { atLeast, checkoutOf, choose } from './options.ts'
import { CORES, unpin } from './process.ts'
import { startExtendDb } from './replicated/extenddb.ts'
import { jetStreamAlone } from './replicated/jetstream.ts'
import { API_LOADS, DEFAULT_LOADS, type Load, loadsOf } from './replicated/loads.ts'
import { isInstalled, startMongo } from './replicated/mongodb.ts'
import { startPostgres } from './replicated/postgres.ts'
import { EXTENDDB, latencyTable, OWN, type Result, rateOf, ratesTable, verdictsOf } from './replicated/report.ts'
import { startCluster } from './replicated/tavola.ts'
import { type Lengths, type Running, type Turn, turn } from './replicated/turn.ts'
import { progress } from './report.ts'

/** Only Tavola has `partitions`. A contestant with `only` gets no other loads. */
type Contestant = { name: string; start(): Promise<Running>; partitions?: number; only?: string[] }

/** Further setups show what partitions and features cost a write. */
const SETUP_LOADS = ['put', 'insert', 'batch-write', 'transaction', 'indexed', 'idle', 'log']

const { values } = parseArgs({
  options: {
    contestants: { type: 'string' },
    loads: { type: 'string', default: DEFAULT_LOADS },
    setups: { type: 'string', default: '3,48' },
    against: { type: 'string' },
    checkout: { type: 'string' },
    baseline: { type: 'string' },
    mongod: { type: 'string', default: 'mongod' },
    extenddb: { type: 'string' },
    bytes: { type: 'string', default: '1000' },
    attributes: { type: 'string', default: '1' },
    items: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '2' },
    warmup: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '4' },
    'job-seconds': { type: 'string', default: '600' },
    connections: { type: 'string', default: '64' },
    rate: { type: 'string', default: '1000' },
  },
})
unpin()

const items = atLeast('--items', values.items, QUERY_ITEMS)
if (items % QUERY_ITEMS !== 0) throw new Error(`--items takes a multiple of ${QUERY_ITEMS}`)
const [bytes, attributes] = [atLeast('--bytes', values.bytes, 50), atLeast('--attributes', values.attributes, 1)]
const dataset: Dataset = { items, bytes, attributes, perKey: QUERY_ITEMS, order: 'collections' }
const rounds = atLeast('--rounds', values.rounds, 1)
const lengths: Lengths = {
  warmup: atLeast('--warmup', values.warmup, 1),
  seconds: atLeast('--seconds', values.seconds, 1),
  jobSeconds: atLeast('--job-seconds', values['job-seconds'], 1),
}
const connections = atLeast('--connections', values.connections, 1)
const allLoads = loadsOf(connections, atLeast('--rate', values.rate, 1))
const chosenLoads = choose('--loads', values.loads.replace(/\bapi\b/, API_LOADS.join()), byName(allLoads))
const loads = allLoads.filter(load => chosenLoads.includes(load))
const contestants = choose('--contestants', values.contestants, byName(await availableContestants()))
const results: Result[] = loads.flatMap(load =>
  contestants.map(({ name }) => ({ load: load.name, contestant: name, turns: [] })),
)

try {
  for (let round = 0; round < rounds; round++)
    for (const contestant of round % 2 === 0 ? contestants : contestants.toReversed()) await visit(contestant)
} finally {
  const measured = results.filter(({ turns }) => turns.length > 0)
  const verdicts = verdictsOf(measured)
  const sections = [
    `${items.toLocaleString('en')} items of ${bytes} bytes, turns of ${lengths.seconds} s, ${CORES} cores. CPU is per request.`,
    ratesTable(measured),
    latencyTable(measured),
    ...(verdicts.length > 0 ? [verdictTable(verdicts)] : []),
  ]
  console.log(sections.join('\n\n'))
}
process.exit(0)

/** Starts and loads the contestant, measures its loads, and removes it. */
async function visit(contestant: Contestant): Promise<void> {
  const { name, only } = contestant
  const own = loads.filter(load => !only || only.includes(load.name))
  if (own.length === 0) return
  progress(`starting ${name}`)
  const running = await contestant.start()
  try {
    for (const load of own) {
      if (load === own.find(({ target }) => target === 'tickets')) await running.fillTickets()
      if (load === own.find(({ target }) => target === 'large')) await running.fillLarge?.()
      const measured = await measure(contestant, running, load)
      if (!measured) continue
      results.find(result => result.load === load.name && result.contestant === name)!.turns.push(measured)
      progress(`${load.name}, ${name}: ${rateOf(measured).toFixed(0)}/s`)
    }
  } finally {
    await running.stop()
  }
}

/** Returns undefined if the contestant has no equivalent of the load. */
async function measure({ partitions }: Contestant, running: Running, load: Load): Promise<Turn | undefined> {
  const { traffic, job, target, needsApi } = load
  if (needsApi && !running.fillLarge) return undefined
  if (job) {
    const measured = await (running.jobs?.[job] && turn(running, traffic, lengths, running.jobs[job]))
    if (job !== 'index' || !measured?.isJobFinished) return measured
    return { ...measured, itemsPerSecond: (await running.indexedItems!()) / measured.seconds }
  }
  if (target === 'log') {
    if (partitions === undefined) return undefined
    const bare = await jetStreamAlone(running, partitions, dataset.bytes)
    return turn(bare, traffic, lengths).finally(bare.close)
  }
  return turn(running, traffic, lengths)
}

async function availableContestants(): Promise<Contestant[]> {
  const [first, ...others] = values.setups.split(',') as [string, ...string[]]
  const checkout = values.checkout && (await checkoutOf(values.checkout))
  const all = [cluster(OWN, first, checkout)]
  if (values.baseline) all.push(cluster('baseline', first, await checkoutOf(values.baseline)))
  for (const setup of others) all.push({ ...cluster(`${OWN} ${setup}`, setup, checkout), only: SETUP_LOADS })
  if (values.against) return [...all, { ...cluster(`against ${values.against}`, values.against), only: SETUP_LOADS }]
  const { extenddb } = values
  if (extenddb) all.push({ name: EXTENDDB, start: () => startExtendDb(resolve(extenddb), dataset) })
  all.push({ name: 'postgres', start: () => startPostgres(dataset) })
  if (isInstalled(values.mongod))
    all.push({ name: 'mongodb', start: () => startMongo(values.mongod, dataset, connections) })
  else if (values.contestants === undefined) console.error(`MongoDB is skipped, because ${values.mongod} does not run.`)
  return all
}

function cluster(name: string, setup: string, checkout?: string): Contestant {
  const partitions = atLeast('--setups', setup.split('+')[0]!, 1)
  const features = {
    hasTls: setup.includes('+tls'),
    hasStream: setup.includes('+stream'),
    isPod: setup.includes('+pod'),
    isUnpublished: setup.includes('+unpublished'),
  }
  return { name, partitions, start: () => startCluster({ partitions, checkout, ...features }, dataset) }
}

function byName<T extends { name: string }>(choices: T[]): Map<string, T> {
  return new Map(choices.map(choice => [choice.name, choice]))
}
