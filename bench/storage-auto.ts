/**
 * `npm run bench -- storage-auto` saturates a storage node with `--processes auto`, and then lets it idle. The load is
 * conditions on large items, which cost the node much and the API server little, so that a small machine has a free core.
 * Counters are incremented throughout. It fails if one is wrong, or unless a process is added and removed. It needs Linux.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { ask, Connection, encodeRequest } from './client.ts'
import { load, processTree, useAllCores } from './process.ts'
import { table as markdownTable } from './report.ts'
import { startSite, startSmallCluster } from './small-cluster.ts'
import { keyOf, tableOf } from './workload.ts'

const TABLE = tableOf(1)
const TableName = TABLE.name
const CALLERS = 32
const STEP_SECONDS = 2
const BUSY_SECONDS = 30
const IDLE_SECONDS = 44
/** Keys that are this far apart have different partition keys. */
const KEY_STRIDE = 1000

useAllCores(true)
const { storage, port } = await startSmallCluster(await startSite(), 'auto')
await load({ kind: 'fill', port, table: TABLE })
const keys = Array.from({ length: CALLERS }, (_, i) => keyOf(i * KEY_STRIDE))
const numbers = { L: Array(20_000).fill({ N: '1' }) }
for (const key of keys) await ask(port, 'PutItem', { TableName, Item: { ...key, numbers } })

let seconds = 0
let step = { checks: 0, longestMs: 0 }
const working = Promise.all([increment(), ...keys.map(check)])
const rows: number[][] = []
while (seconds < BUSY_SECONDS + IDLE_SECONDS) {
  await sleep(STEP_SECONDS * 1000)
  seconds += STEP_SECONDS
  rows.push([seconds, processTree(storage.pid!).length, step.checks / STEP_SECONDS, step.longestMs])
  step = { checks: 0, longestMs: 0 }
}
const [increments] = await working
const lines = rows.map(row => row.map(figure => figure.toFixed(0)))
console.log(markdownTable(['seconds', 'processes', 'conditions/s', 'longest increment, ms'], lines))
console.log(`All ${increments} increments returned the expected count.`)
assert(rows[BUSY_SECONDS / STEP_SECONDS - 1]![1]! > 1, 'The node has not added and kept a process.')
assert.equal(rows.at(-1)![1], 1, 'The idle node has not removed its processes.')
process.exit(0)

async function check(Key: object): Promise<void> {
  const connection = await Connection.open(port)
  const condition = { ConditionExpression: 'contains(numbers, :n)', ExpressionAttributeValues: { ':n': { N: '2' } } }
  const request = encodeRequest(port, 'DeleteItem', { TableName, Key, ...condition })
  for (; seconds < BUSY_SECONDS; step.checks++)
    await assert.rejects(connection.send(request), { code: 'ConditionalCheckFailedException' })
}

/** Increments one counter after another, without retries, and returns the number of increments. */
async function increment(): Promise<number> {
  const update = {
    UpdateExpression: 'ADD n :n',
    ExpressionAttributeValues: { ':n': { N: '1' } },
    ReturnValues: 'UPDATED_NEW',
  }
  let done = 0
  for (; seconds < BUSY_SECONDS + IDLE_SECONDS; done++) {
    const start = performance.now()
    const answer = await ask(port, 'UpdateItem', {
      TableName,
      Key: keyOf((done % CALLERS) * KEY_STRIDE + 1),
      ...update,
    })
    assert.equal(Number(JSON.parse(String(answer)).Attributes.n.N), Math.floor(done / CALLERS) + 1)
    step.longestMs = Math.max(step.longestMs, performance.now() - start)
    await sleep(20)
  }
  return done
}
