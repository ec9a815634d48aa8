/**
 * `npm run bench -- report` measures a cluster, a single process and an uncached table, and writes the tables and plots
 * of docs/reference/performance.md. Each part is written when it ends, so a failure loses only its own part.
 */
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { QUERY_ITEMS } from './disk/dataset.ts'
import { postgresVersion } from './disk/postgres.ts'
import { measureCluster, measureProcess, measureUncached, type Plan } from './performance-page/measurements.ts'
import { Pages } from './performance-page/pages.ts'
import { clusterSection, processSection, uncachedSection } from './performance-page/sections.ts'
import { unpin } from './process.ts'

const { values } = parseArgs({
  options: {
    parts: { type: 'string', default: 'cluster,process,uncached' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '4' },
    items: { type: 'string', default: '1000000' },
    'uncached-items': { type: 'string', default: '800000' },
    /** The run is abandoned after this time. Finished parts are kept. */
    minutes: { type: 'string', default: '40' },
    /** The checkout whose pages are written. */
    out: { type: 'string', default: fileURLToPath(new URL('..', import.meta.url)) },
  },
})

function planOf(items: string): Plan {
  return {
    dataset: { items: Number(items), bytes: 1000, perKey: QUERY_ITEMS, order: 'collections' },
    rounds: Number(values.rounds),
    seconds: Number(values.seconds),
    postgresVersion: postgresVersion(),
  }
}

const pages = new Pages(values.out)
const PARTS: Record<string, () => Promise<void>> = {
  async cluster() {
    const plan = planOf(values.items)
    pages.writeSection('cluster', clusterSection(await measureCluster(plan), plan))
  },
  async process() {
    const plan = planOf(values.items)
    pages.writeSection('process', processSection(await measureProcess(plan), plan))
  },
  async uncached() {
    const plan = planOf(values['uncached-items'])
    pages.writeSection('uncached', uncachedSection(await measureUncached(plan), plan))
  },
}

const names = values.parts.split(',')
if (!names.every(name => Object.hasOwn(PARTS, name))) throw new Error(`--parts takes ${Object.keys(PARTS).join(', ')}`)
const missing = new Set(names)

function finish(): never {
  if (missing.size > 0) console.error(`These parts were not written. Repeat them with --parts ${[...missing].join()}`)
  process.exit(missing.size > 0 ? 1 : 0)
}

unpin()
setTimeout(finish, Number(values.minutes) * 60_000)
for (const name of names) {
  try {
    await PARTS[name]!()
  } catch (error) {
    // The failed part may have left servers running, which would slow the next one.
    console.error(error)
    break
  }
  missing.delete(name)
  console.error(`The part ${name} was written after ${process.uptime().toFixed(0)} s.`)
}
finish()
