/**
 * `npm run bench -- splits` measures how a table grows in a cluster with signatures and encryption. `large` splits one
 * partition beside 300 requests per second, and `hot` saturates a table with one partition on six nodes. It needs Linux.
 */
import { parseArgs } from 'node:util'
import { atLeast, choose } from './options.ts'
import { unpin } from './process.ts'
import { hotTable } from './splits/hot.ts'
import { largePartition } from './splits/large.ts'

const { values } = parseArgs({
  options: {
    rows: { type: 'string' },
    /** The items of the large partition. The disk needs room for four times as much. */
    megabytes: { type: 'string', default: '10000' },
    /** The cleanup is followed for at most this long. */
    minutes: { type: 'string', default: '90' },
  },
})
const megabytes = atLeast('--megabytes', values.megabytes, 10)
const ROWS = new Map([
  ['large', () => largePartition(megabytes, atLeast('--minutes', values.minutes, 1))],
  ['hot', hotTable],
])

unpin()
for (const row of choose('--rows', values.rows, ROWS)) console.log(await row())
process.exit(0)
