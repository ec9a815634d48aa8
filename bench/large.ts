/** `npm run bench -- large` measures memory and the latency of small requests while many batches of 10 MB arrive. */
import { parseArgs } from 'node:util'
import { launch, stopAll, TAVOLA } from './contestants.ts'
import { flood, peakMb } from './large/flood.ts'
import { median } from './statistics.ts'
import { BATCH, batchOf, keyOf, tableOf } from './workload.ts'

const { values } = parseArgs({
  options: {
    connections: { type: 'string', default: '400' },
    /** Items consist of 40,000 numbers instead of one long string, which is far more work to parse. */
    dense: { type: 'boolean', default: false },
  },
})
const table = tableOf(BATCH, 400_000)
const server = await launch(TAVOLA)
try {
  const batch = values.dense ? denseBatch() : batchOf(table, 0, BATCH)
  const start = performance.now()
  const { outcomes, smallMs } = await flood(server.port, table, batch, Number(values.connections))
  console.log(`batches after ${((performance.now() - start) / 1000).toFixed(1)} s:`, outcomes)
  console.log(
    `GetItem meanwhile: median ${median(smallMs).toFixed(0)} ms, at most ${Math.max(...smallMs).toFixed(0)} ms`,
  )
  console.log(`peak resident memory: ${peakMb(server.process.pid!) ?? 'unknown'} MiB`)
} finally {
  await stopAll([server])
}

function denseBatch(): object {
  const list = { L: Array(40_000).fill({ N: '1' }) }
  const puts = Array.from({ length: BATCH }, (_, index) => ({ PutRequest: { Item: { ...keyOf(index), list } } }))
  return { RequestItems: { [table.name]: puts } }
}
