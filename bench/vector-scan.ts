/**
 * `npm run bench -- vector-scan [--before CHECKOUT] [SHAPE | FILE.f32]...` measures the recall and the CPU time of searches
 * in one partition whose rows are in memory. A file is an output of vectors/embed.py. Two checkouts take turns.
 */

import { basename, dirname } from 'node:path'
import { parseArgs } from 'node:util'
import { partitionOf, tenthCosts } from '../scripts/harness/vector-partition.ts'
import { SHAPES, type Shape, shapeOf } from '../scripts/harness/vector-shapes.ts'
import type { DistanceFunction } from '../server/data/model/schema.ts'
import { table } from './report.ts'
import { DISTANCES, readModel } from './vectors/dataset.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    before: { type: 'string' },
    distance: { type: 'string', multiple: true, default: DISTANCES },
    items: { type: 'string', default: '125000' },
    dimensions: { type: 'string', default: '128' },
    searches: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '10' },
  },
})
const searches = Number(values.searches)
const rounds = Number(values.rounds)

function dataOf(name: string) {
  if (SHAPES.includes(name as Shape))
    return shapeOf(name as Shape, Number(values.items), Number(values.dimensions), searches)
  if (!name.endsWith('.f32')) throw new Error(`no such shape: ${name} (${SHAPES})`)
  const all = Object.values(readModel(dirname(name), basename(name, '.f32'))).flat()
  return { items: all.slice(0, -searches), queries: all.slice(-searches) }
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

const lines: string[][] = []
for (const name of positionals.length > 0 ? positionals : SHAPES) {
  const { items, queries } = dataOf(name)
  for (const distance of values.distance as DistanceFunction[]) {
    const tenths = tenthCosts(items, distance, queries)
    const sides = []
    for (const checkout of values.before ? [values.before, undefined] : [undefined]) {
      const start = cpuMs()
      const partition = await partitionOf(items, distance, checkout)
      sides.push({ checkout, partition, loadMs: cpuMs() - start, recall: 0, times: [] as number[] })
    }
    for (let round = 0; round < rounds; round++) {
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
        const start = cpuMs()
        side.recall = await side.partition.recall(queries, tenths)
        side.times.push((cpuMs() - start) / searches)
      }
    }
    for (const { checkout, partition, loadMs, recall, times } of sides) {
      const rows = Math.round(partition.counts.rowsRead / rounds / searches)
      const median = times.sort((a, b) => a - b)[rounds >> 1]!
      const figures = [recall.toFixed(4), String(rows), median.toFixed(3), ((1000 * loadMs) / items.length).toFixed(1)]
      lines.push([basename(name), distance, checkout ? 'before' : 'this', ...figures])
    }
  }
}
console.log(
  table(['Data', 'Distance', 'Code', 'Recall', 'Rows per search', 'CPU per search, ms', 'CPU per put, µs'], lines),
)
