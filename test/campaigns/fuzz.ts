/**
 * Sends valid and malformed requests to a real server: `npm run campaign -- fuzz --requests 150000 --seed 7`. The seed
 * and request number determine each request. The server must respond correctly and in time, keep its memory stable, and
 * retain its data across a restart.
 */
import { parseArgs } from 'node:util'
import { OPERATIONS as ROWS } from '../../scripts/docs/operations.ts'
import { FuzzFailure } from './fuzz/campaign.ts'
import { OPERATIONS } from './fuzz/requests.ts'
import { runSession, type Session, shown } from './fuzz/session.ts'

/** These operations need a random id that the seed cannot predict, or another region. */
const NEVER_GRANTED = new Set([
  'DescribeBackup',
  'DeleteBackup',
  'RestoreTableFromBackup',
  'UndeleteTable',
  'StartBulkRevertItems',
  'ListBulkRevertItems',
  'DescribeExport',
  'DescribeImport',
  'DescribeBulkOperation',
  'CancelBulkOperation',
  'DescribeTableReplicaAutoScaling',
  'UpdateTableReplicaAutoScaling',
])

/** About seven in ten differ from a valid request. */
const REQUESTS = 150_000

const { values } = parseArgs({
  options: {
    requests: { type: 'string', default: String(REQUESTS) },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    first: { type: 'string', default: '0' },
  },
})
const seed = Number(values.seed)
console.log(`seed ${seed}`)

try {
  const numbers = { seed, requests: Number(values.requests), first: Number(values.first) }
  report(await runSession({ ...numbers, progress: console.log }))
} catch (error) {
  console.error(error instanceof FuzzFailure ? error.message : error)
  console.error(`seed ${seed}`)
  process.exitCode = 1
}

function report({ tally, memory, items }: Session): void {
  const { mutated, slowest, granted, answers } = tally
  console.log(`${mutated} mutated requests; ${items} items in the end`)
  console.log(`memory: ${shown(memory)}`)
  console.log(`slowest: request ${slowest.number}, ${Math.round(slowest.ms)} ms`)
  console.log('answers', Object.fromEntries([...answers].sort(([, a], [, b]) => b - a)))
  console.log('granted', Object.fromEntries([...granted].sort(([, a], [, b]) => b - a)))
  const working = ROWS.filter(({ state }) => state === 'works')
  const isMissed = (name: string) => !Object.hasOwn(OPERATIONS, name) || !(granted.has(name) || NEVER_GRANTED.has(name))
  const missed = working.filter(({ name }) => isMissed(name))
  if (missed.length > 0) throw new Error(`never granted: ${missed.map(({ name }) => name)}`)
}
