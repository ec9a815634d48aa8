/**
 * `npm run bench -- encryption` measures what encryption costs. With `--items 100000`, queries miss the cache of
 * repeatedly read items.
 */
import { parseArgs } from 'node:util'
import { provideKey } from '../scripts/cluster/tavola.ts'
import { comparePair } from './pair.ts'
import { makeFolder } from './process.ts'
import { tableOf } from './workload.ts'

const { values } = parseArgs({
  options: {
    operations: { type: 'string', default: 'GetItem,Query,PutItem' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1' },
    items: { type: 'string', default: '10000' },
    bytes: { type: 'string', default: '1000' },
  },
})

const plain = { flags: [], table: tableOf(Number(values.items), Number(values.bytes)) }
await comparePair([plain, { ...plain, flags: ['--encryption-key-file', await provideKey(await makeFolder())] }], values)
