/**
 * `npm run bench -- files` compares `tavola load` with the rate at which the same server takes BatchWriteItem, and
 * reports the peak memory of `load` and `dump`. The times include the start of the command. See README.md.
 */

import { createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { toPlainJson } from '../scripts/harness/plain-json.ts'
import { launch as launchProcess } from '../scripts/process.ts'
import type { AttributeValue, Item } from '../server/data/model/item.ts'
import { gather, launch, stopAll } from './contestants.ts'
import { drop, load, makeFolder, residentMb } from './process.ts'
import { table as printed } from './report.ts'
import { median } from './statistics.ts'
import { remove } from './table-status.ts'
import { itemOf, tableOf } from './workload.ts'

const { values } = parseArgs({
  options: {
    items: { type: 'string', default: '200000' },
    bytes: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
    /** `dump` is what `tavola dump` writes, and `json` is one array of plain JSON. */
    formats: { type: 'string', default: 'dump,json,csv' },
    /** The parent of the folders for the server and the files. */
    disk: { type: 'string' },
  },
})

const MAIN = fileURLToPath(new URL('../bin/tavola.js', import.meta.url))
const BASELINE = 'BatchWriteItem'
const SAMPLE_MS = 250

const table = tableOf(Number(values.items), Number(values.bytes))
const formats = values.formats.split(',')
const columns = Object.entries<AttributeValue>(itemOf(0, table.bytes))
const results: { way: string; rate: number; share: number; megabytes: number }[] = []

const folder = await makeFolder(values.disk)
const server = await launch((await gather(['tavola'], console.log))[0]!, 1, values.disk)
try {
  if (formats.includes('json')) await pipeline(jsonText, createWriteStream(join(folder, 'json')))
  if (formats.includes('csv')) await pipeline(csvText, createWriteStream(join(folder, 'csv')))
  for (let round = 1; round <= Number(values.rounds); round++) await measureRound()
  console.log(`\n${table.items} items of ${table.bytes} bytes\n\n${report()}`)
} finally {
  await stopAll([server])
  await drop(folder)
}

async function measureRound(): Promise<void> {
  let baseline: number | undefined
  const measure = async (way: string, work: () => Promise<number>) => {
    const start = performance.now()
    const megabytes = await work()
    const rate = (table.items * 1000) / (performance.now() - start)
    baseline ??= rate
    results.push({ way, rate, share: rate / baseline, megabytes })
    console.log(`${way}: ${Math.round(rate)} items/s`)
  }
  await measure(BASELINE, () => load({ kind: 'fill', port: server.port, table }).then(() => 0))
  await rm(join(folder, 'dump'), { recursive: true, force: true })
  if (formats.includes('dump')) await measure('dump', () => tavola('dump', table.name, join(folder, 'dump')))
  await remove(server.port, table.name)
  for (const format of formats) {
    const nested = format === 'csv' ? columns.filter(([, value]) => isNested(value)) : []
    const flags = ['--table', table.name, '--key', 'pk:S,sk:N', ...nested.map(([name]) => `--type=${name}=JSON`)]
    await measure(`load ${format}`, () => tavola('load', join(folder, format), ...flags))
    await remove(server.port, table.name)
  }
}

/** Runs a command on the load generator's core, and returns its peak memory in MiB. */
async function tavola(...args: string[]): Promise<number> {
  const child = launchProcess([process.execPath, MAIN, ...args, '--api', `http://127.0.0.1:${server.port}`])
  let peak = 0
  const timer = setInterval(() => (peak = Math.max(peak, residentMb(child.pid!) ?? 0)), SAMPLE_MS)
  const { code } = await child.exit
  const output = child.stdout() + child.stderr()
  clearInterval(timer)
  if (code !== 0 || !output.includes(`ed ${table.items.toLocaleString('en-US')} items`)) throw new Error(output)
  return peak
}

function* jsonText(): Generator<string> {
  for (let i = 0; i < table.items; i++) yield `${i === 0 ? '[' : ','}\n${toPlainJson(itemOf(i, table.bytes))}`
  yield '\n]\n'
}

function* csvText(): Generator<string> {
  yield `${columns.map(([name]) => name).join()}\r\n`
  for (let i = 0; i < table.items; i++)
    yield `${Object.values(itemOf(i, table.bytes) as Item)
      .map(cellOf)
      .join()}\r\n`
}

function cellOf(value: AttributeValue): string {
  const text = value.S ?? toPlainJson({ v: value }).slice('{"v":'.length, -1)
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}

function isNested(value: AttributeValue): boolean {
  return (value.S ?? value.N ?? value.BOOL) === undefined
}

function report(): string {
  const lines = [...Map.groupBy(results, ({ way }) => way)].map(([way, rounds]) => [
    way,
    median(rounds.map(({ rate }) => rate)).toFixed(0),
    median(rounds.map(({ share }) => share)).toFixed(2),
    way === BASELINE ? '' : Math.max(...rounds.map(({ megabytes }) => megabytes)).toFixed(0),
  ])
  return printed(['way', 'items/s', `of ${BASELINE}`, 'peak MiB'], lines)
}
