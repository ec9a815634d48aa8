/**
 * `npm run bench -- store` compares the CPU time of this checkout's store with that of another, without a server around
 * it. The store is encrypted and has the caches of a pod of 1 GiB. Its files are in the system's page cache.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { LAST_RELEASE } from '../scripts/harness/builds.ts'
import { atLeast, checkoutOf } from './options.ts'
import { POD_CACHE_MIB, POD_ENVIRONMENT } from './pod.ts'
import { drop, makeFolder, unpin } from './process.ts'
import { progress, table } from './report.ts'
import { median, medianRatio } from './statistics.ts'
import type { Costs } from './store/turn.ts'

const { values } = parseArgs({
  options: {
    /** A checkout or a commit. */
    baseline: { type: 'string', default: LAST_RELEASE.commit },
    bytes: { type: 'string', default: '4000,16000' },
    /** The size of each store. */
    megabytes: { type: 'string', default: '210' },
    rounds: { type: 'string', default: '3' },
  },
})
unpin()

const megabytes = atLeast('--megabytes', values.megabytes, 2 * POD_CACHE_MIB)
const checkouts = [await checkoutOf(values.baseline), join(import.meta.dirname, '..')]
const lines: string[][] = []
for (const bytes of values.bytes.split(',').map(Number)) {
  const turns: [Costs[], Costs[]] = [[], []]
  for (let round = 0; round < atLeast('--rounds', values.rounds, 1); round++)
    for (const at of round % 2 ? [1, 0] : [0, 1]) {
      turns[at]!.push(await turn(checkouts[at]!, bytes))
      progress(`${bytes} bytes, ${at ? 'this checkout' : 'baseline'}: ${JSON.stringify(turns[at]!.at(-1))}`)
    }
  for (const operation of ['get', 'range', 'insert', 'overwrite'] as const) {
    const [before, after] = turns.map(costs => costs.map(cost => cost[operation])) as [number[], number[]]
    const times = [before, after].map(all => median(all).toFixed(0))
    lines.push([`${bytes}`, operation, ...times, medianRatio(after, before).toFixed(2)])
  }
}
console.log(table(['item bytes', 'operation', 'baseline, µs of CPU', 'this checkout', 'ratio'], lines))

async function turn(checkout: string, bytes: number): Promise<Costs> {
  const folder = await makeFolder()
  const args = [join(import.meta.dirname, 'store/turn.ts'), checkout, join(folder, 'p'), `${bytes}`, `${megabytes}`]
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...POD_ENVIRONMENT } })
  await drop(folder)
  return JSON.parse(stdout)
}
