/**
 * `npm run campaign -- sites --faults home-dies,home-mute --round-trip-ms 100 --seconds 20 --seed 1`
 *
 * One installation runs in three distant sites, and one of them dies or is cut off under load. The others must write
 * again within 15 seconds, no acknowledged write may be lost, and the leaders must return to the home site. The load and
 * the checks of the fault campaign run too.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { randomOf } from '../../scripts/harness/random.ts'
import { makeTempFolder } from '../helpers/temp.ts'
import { Load } from './faults/load.ts'
import { Verifier } from './faults/verifier.ts'
import { HOME, Installation } from './sites/installation.ts'
import { SITES } from './sites/lines.ts'
import { WRITTEN, Writers } from './sites/writers.ts'
import { Teller } from './transactions/teller.ts'

const GOAL_MS = 15_000
const PEACE_MS = 2000
const RECOVERY_MS = 60_000
const LONE_WRITES = 20
const OTHER = 1

/** The clients in `site` are not expected to be served during the fault. */
type Fault = { site: number; inject(installation: Installation, site: number): unknown }

const FAULTS: Record<string, Fault> = {
  'home-dies': { site: HOME, inject: (installation, site) => installation.kill(site) },
  'other-dies': { site: OTHER, inject: (installation, site) => installation.kill(site) },
  'home-mute': { site: HOME, inject: (installation, site) => installation.cutOff(site, { receiving: false }) },
  'home-deaf': { site: HOME, inject: (installation, site) => installation.cutOff(site, { sending: false }) },
  'sites-apart': {
    site: OTHER,
    inject({ lines }, site) {
      lines.cut(HOME, site)
      lines.cut(site, HOME)
    },
  },
}

const { values } = parseArgs({
  options: {
    faults: { type: 'string', default: Object.keys(FAULTS).join() },
    'round-trip-ms': { type: 'string', default: '100' },
    /** The length of each fault. It must exceed the goal, or the end of the fault would end the stall. */
    seconds: { type: 'string', default: '20' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
  },
})
const [names, faultMs, seed] = [values.faults.split(','), Number(values.seconds) * 1000, Number(values.seed)]
for (const name of names)
  if (!FAULTS[name]) throw new Error(`there is no fault ${name}, but ${Object.keys(FAULTS).join(', ')}`)
if (!(faultMs > GOAL_MS)) throw new Error(`--seconds must be more than ${GOAL_MS / 1000}`)

const temp = await makeTempFolder()
const installation = await Installation.prepare(temp.path, Number(values['round-trip-ms']))
const writers = new Writers(installation.cluster.endpoints)
let hasPassed = false
try {
  console.log(`three sites, ${values['round-trip-ms']} ms apart: ${names.join(', ')}, seed ${seed}`)
  await installation.start()
  const tellers = [0, 1].map(i => new Teller(randomOf(seed, 100 + i)))
  const [verifier] = await Promise.all([Verifier.open(installation.cluster.endpoints, tellers), writers.createTable()])
  await measureLatency()
  const stalls: number[] = []
  for (const [number, name] of names.entries()) stalls.push(await play(name, number, verifier))
  hasPassed = Math.max(...stalls) <= GOAL_MS
  if (!hasPassed) console.log(`a stall was longer than ${seconds(GOAL_MS)}`)
} catch (error) {
  console.log(error)
}
await installation.close()
if (hasPassed) await temp.remove()
else console.log(`the files are kept in ${temp.path}`)
process.exit(hasPassed ? 0 : 1)

async function measureLatency(): Promise<void> {
  const report = (what: string, site: number, since: number) => {
    const all = writers.latencies(site, since)
    const [median, longest] = [all[all.length >> 1]!, all.at(-1)!].map(Math.round)
    const where = site === HOME ? 'the home site' : 'another site'
    console.log(`PutItem in ${where}, ${what}: median ${median} ms, at most ${longest} ms, of ${all.length}`)
  }
  writers.start()
  await installation.awaitLeadersAtHome(WRITTEN)
  await sleep(PEACE_MS)
  const busySince = performance.now()
  await sleep(2 * PEACE_MS)
  await writers.stop()
  for (const site of [HOME, OTHER]) report('three writers per partition', site, busySince)
  const loneSince = performance.now()
  const writeAlone = async (site: number) => {
    for (let i = 0; i < LONE_WRITES; i++) await writers.write(site, site)
    report('one writer per partition', site, loneSince)
  }
  await Promise.all([HOME, OTHER].map(writeAlone))
}

/** Returns the longest stall, during the fault or after it. It throws if another check fails. */
async function play(name: string, number: number, verifier: Verifier): Promise<number> {
  const { site, inject } = FAULTS[name]!
  const others = SITES.filter(other => other !== site)
  await installation.cluster.etcd.leadFrom(site)
  const natsLeader = await installation.natsLeader()
  const { clients, tellers } = verifier
  const load = new Load({ prefix: `f${number}`, seed: seed + number, paceMs: 200, clients, tellers })
  writers.start()
  await sleep(PEACE_MS)

  const began = performance.now()
  await inject(installation, site)
  await sleep(faultMs)
  const stallMs = writers.stallMs(others, began)
  const failed = `${writers.failed(others, began)} writes failed there`
  console.log(`${name}, with ${natsLeader} leading NATS: the other sites stalled for ${seconds(stallMs)}; ${failed}`)

  const ended = performance.now()
  await installation.restore()
  await installation.awaitLeadersAtHome(WRITTEN, number)
  const homeMs = performance.now() - ended
  await load.recovered(RECOVERY_MS)
  const laterStallMs = writers.stallMs(others, ended)
  const again = `stalled for ${seconds(laterStallMs)}; ${writers.failed(others, ended)} writes failed`
  console.log(`  afterwards, the leaders were at home in ${seconds(homeMs)}; the other sites ${again}`)

  await Promise.all([load.stop(), writers.stop()])
  const [acknowledged] = await Promise.all([writers.verify(), verifier.verify(load)])
  console.log(
    `  all ${acknowledged} acknowledged items are there, and ${load.tally.requests} other requests were right`,
  )
  return Math.max(stallMs, laterStallMs)
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
