import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { spawnTavola } from '../scripts/harness/process.ts'
import { launch as launchProcess } from '../scripts/process.ts'
import { launch, stopAll, tavola } from './contestants.ts'
import { cpuMicroseconds, isPinned, load, makeFolder, readProc } from './process.ts'
import { median } from './statistics.ts'
import { remove } from './table-status.ts'
import { tableOf } from './workload.ts'

const MAIN = fileURLToPath(new URL('../bin/tavola.js', import.meta.url))
const ONE_PROCESS = ['--processes', '1']
const TARGET = { ratio: 0.8, megabytes: 300 }
const SAMPLE_MS = 100

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    items: { type: 'string', default: '200000' },
    bytes: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
    disk: { type: 'string' },
    verify: { type: 'boolean' },
  },
})
const table = tableOf(Number(values.items), Number(values.bytes))
const folder = await makeFolder(values.disk)
const source = await spawnTavola(['--data-dir', join(folder, 'source'), ...ONE_PROCESS])
const target = await launch(tavola(ONE_PROCESS), 1, values.disk)

try {
  if (!isPinned()) console.log('The target cannot have a core of its own, so the figures are unreliable.')
  await load({ kind: 'fill', port: Number(new URL(source.endpoint).port), table })
  const ratios: number[] = []
  let peak = 0
  for (let round = 1; round <= Number(values.rounds); round++) {
    const direct = await rateOf(() => load({ kind: 'fill', port: target.port, table }))
    await remove(target.port, table.name)
    const copy = await measureCopy(positionals)
    console.log(`Round ${round}: BatchWriteItem ${Math.round(direct)} items/s, copy ${copy.text}`)
    if (values.verify) console.log(`Round ${round}: verification ${(await measureCopy(['--verify'])).text}`)
    await remove(target.port, table.name)
    ratios.push(copy.rate / direct)
    peak = Math.max(peak, copy.peak)
  }
  console.log(`The copy reaches ${Math.round(median(ratios) * 100)}% of BatchWriteItem, with at most ${peak} MB.`)
  if (median(ratios) < TARGET.ratio || peak >= TARGET.megabytes)
    console.log(`That misses the target of ${TARGET.ratio * 100}% with less than ${TARGET.megabytes} MB.`)
} finally {
  await source.kill()
  await stopAll([target])
}

async function rateOf(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now()
  await work()
  return table.items / ((performance.now() - start) / 1000)
}

/** The time includes the start of the command and the creation of the table. */
async function measureCopy(options: string[]): Promise<{ rate: number; peak: number; text: string }> {
  const sides = ['--from', source.endpoint, '--to', `http://127.0.0.1:${target.port}`]
  const args = [MAIN, 'copy', table.name, ...sides, '--state', join(folder, 'state'), ...options]
  const child = launchProcess([process.execPath, ...args], {
    stdio: ['ignore', 'inherit', 'pipe'],
    keptCharacters: 2000,
  })
  const peaks: number[] = []
  let cpu = 0
  const sampler = setInterval(() => {
    const kilobytes = /^VmHWM:\s+(\d+) kB/m.exec(readProc(`${child.pid}/status`))?.[1]
    if (!kilobytes) return
    peaks.push(Math.round((Number(kilobytes) * 1024) / 1e6))
    cpu = Math.max(cpu, cpuOf(child.pid!))
  }, SAMPLE_MS)
  const rate = await rateOf(() => child.exit)
  clearInterval(sampler)
  const messages = child.stderr()
  if ((await child.exit).code !== 0 || !messages.includes(` ${table.items.toLocaleString('en-US')} items `))
    throw new Error(messages)
  const quarters = [1, 2, 3, 4].map(quarter => peaks[Math.ceil((peaks.length * quarter) / 4) - 1] ?? 0)
  const cost = `${Math.round(cpu / table.items)} µs of CPU per item, peak memory by quarter ${quarters.join(', ')} MB`
  return { rate, peak: quarters[3]!, text: `${Math.round(rate)} items/s, ${cost}` }
}

function cpuOf(pid: number): number {
  try {
    return cpuMicroseconds([pid])
  } catch {
    return 0
  }
}
