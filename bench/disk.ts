/**
 * `npm run bench -- disk` compares Tavola with PostgreSQL on an emulated network disk, with uncached files. See
 * README.md.
 */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { Contestant } from './disk/contestant.ts'
import { type Dataset, HOT_ITEMS, ORDERS, QUERY_ITEMS } from './disk/dataset.ts'
import { imageOf, provide } from './disk/images.ts'
import { POSTGRES } from './disk/postgres.ts'
import { plotOf, type Result, tableOf, verdictsOf, verdictTable } from './disk/report.ts'
import { ROWS, type Row } from './disk/rows.ts'
import { tavola } from './disk/tavola.ts'
import { type Settings, takeTurn } from './disk/turn.ts'
import { buildEmulator } from './disk/volume.ts'
import { atLeast, checkoutOf, choose } from './options.ts'
import { CORES, makeFolder, unpin } from './process.ts'

const { values } = parseArgs({
  options: {
    rows: { type: 'string' },
    contestants: { type: 'string' },
    baseline: { type: 'string' },
    variant: { type: 'string', multiple: true, default: [] },
    cluster: { type: 'boolean', default: false },
    items: { type: 'string', default: '1500000' },
    bytes: { type: 'string', default: '1000' },
    order: { type: 'string', default: 'collections' },
    delay: { type: 'string', default: '1' },
    operations: { type: 'string' },
    megabytes: { type: 'string' },
    cache: { type: 'string', default: '512' },
    rounds: { type: 'string', default: '3' },
    warmup: { type: 'string', default: '2' },
    seconds: { type: 'string', default: '4' },
    'job-seconds': { type: 'string', default: '600' },
    keep: { type: 'string' },
    reload: { type: 'string' },
    out: { type: 'string' },
  },
})

if (process.platform !== 'linux' || process.getuid?.() !== 0)
  throw new Error('this benchmark mounts file systems, so it needs Linux and root')
if (values.cluster && values.variant.length > 0) throw new Error('--variant cannot be combined with --cluster')
unpin()

const rows = choose('--rows', values.rows, new Map(ROWS.map(row => [row.name, row])))
const baseline = values.baseline && (await checkoutOf(values.baseline))
const available = availableContestants()
const contestants = choose('--contestants', values.contestants, available)
const reloaded = values.reload === undefined ? [] : choose('--reload', values.reload, available)
const order = choose('--order', values.order, new Map(ORDERS.map(name => [name, name])))[0]!
const sizes = values.items.split(',').map(text => atLeast('--items', text, HOT_ITEMS))
if (sizes.some(items => items % QUERY_ITEMS !== 0)) throw new Error(`--items takes multiples of ${QUERY_ITEMS}`)
const bytes = atLeast('--bytes', values.bytes, 50)
const rounds = atLeast('--rounds', values.rounds, 1)
const settings: Settings = {
  delayMs: atLeast('--delay', values.delay, 0),
  limits: limitsOf(values.operations, values.megabytes),
  cacheMb: atLeast('--cache', values.cache, 16),
  warmup: atLeast('--warmup', values.warmup, 1),
  seconds: atLeast('--seconds', values.seconds, 1),
  jobSeconds: atLeast('--job-seconds', values['job-seconds'], 1),
  emulator: buildEmulator(await makeFolder()),
}
const folder = resolve(values.keep ?? (await makeFolder()))
await mkdir(folder, { recursive: true })

const provided = new Set<string>()
const results: Result[] = []
const sections: string[] = []
for (const items of sizes) {
  const own: Result[] = []
  for (const row of rows) own.push(...(await measure(row, { items, bytes, perKey: QUERY_ITEMS, order })))
  results.push(...own)
  sections.push(sectionOf(items, own))
  console.log(`\n${sections.at(-1)}\n`)
  if (values.out) await save(values.out)
}

async function measure(row: Row, common: Dataset): Promise<Result[]> {
  const dataset = row.dataset?.(common) ?? common
  const entries = contestants
    .filter(({ hasJobs }) => hasJobs || !row.job)
    .map(contestant => {
      const result: Result = { items: common.items, row: row.name, contestant: contestant.name, turns: [] }
      return { contestant, image: imageOf(folder, contestant, dataset), result }
    })
  for (const { contestant, image } of entries) {
    if (provided.has(image)) continue
    if (reloaded.includes(contestant)) await rm(image, { force: true })
    await provide(image, contestant, dataset)
    provided.add(image)
  }
  // A job takes minutes, so one round has enough requests.
  for (let round = 0; round < (row.job ? 1 : rounds); round++)
    for (const { contestant, image, result } of round % 2 === 0 ? entries : entries.toReversed()) {
      const turn = await takeTurn(contestant, image, dataset, row, settings)
      result.turns.push(turn)
      const speeds = Object.entries(turn.speeds).map(
        ([request, { perSecond, p99 }]) => `${request} ${perSecond.toFixed(0)}/s, p99 ${p99.toFixed(1)} ms`,
      )
      console.error(`${row.name}, ${contestant.name}: ${speeds.join('; ')}`)
    }
  return entries.map(({ result }) => result)
}

function sectionOf(items: number, own: Result[]): string {
  const verdicts = verdictsOf(own)
  return [
    `## ${items.toLocaleString('en')} items of ${bytes} bytes`,
    `Load order: ${order}. Disk: ${settings.delayMs} ms per access${limitsText()}. Cache: ${settings.cacheMb} MiB. Cores: ${CORES}.`,
    'Reads, writes and CPU are per request.',
    tableOf(own),
    ...(verdicts.length > 0 ? [verdictTable(verdicts)] : []),
  ].join('\n\n')
}

async function save(out: string): Promise<void> {
  await mkdir(out, { recursive: true })
  await writeFile(join(out, 'results.md'), `${sections.join('\n\n')}\n`)
  await writeFile(join(out, 'results.json'), `${JSON.stringify({ options: values, results }, null, 2)}\n`)
  if (sections.length > 1 && rows.some(({ name }) => name === 'mixed'))
    await writeFile(join(out, 'latency-by-size.svg'), plotOf(results, settings.delayMs))
}

function availableContestants(): Map<string, Contestant> {
  const options = [
    { name: 'tavola' },
    ...(baseline ? [{ name: 'baseline', checkout: baseline }] : []),
    ...values.variant.map(text => text.trim().split(/\s+/)).map(([name, ...flags]) => ({ name: name!, flags })),
  ]
  const own = options.map(option => [option.name, tavola({ ...option, isCluster: values.cluster })] as const)
  return new Map([...own, [POSTGRES.name, POSTGRES]])
}

function limitsOf(operations: string | undefined, megabytes: string | undefined): Settings['limits'] {
  if (operations === undefined && megabytes === undefined) return undefined
  if (operations === undefined || megabytes === undefined)
    throw new Error('--operations and --megabytes must be given together')
  return { operations: atLeast('--operations', operations, 1), megabytes: atLeast('--megabytes', megabytes, 1) }
}

function limitsText(): string {
  const { limits } = settings
  return limits ? `, at most ${limits.operations} operations and ${limits.megabytes} MB per second` : ''
}
