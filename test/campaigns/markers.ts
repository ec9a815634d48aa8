/**
 * `npm run campaign -- markers --kills 10 --seed 1 --log jetstream` searches an encrypted cluster's files for item
 * data. The log may also be `etcd`, or `local` for one process. `--no-encrypt` shows that the search finds the data
 * without a key.
 */
import { parseArgs } from 'node:util'
import { runMarkerCampaign } from './markers/campaign.ts'
import type { LogKind } from './markers/deployment.ts'

const { values } = parseArgs({
  allowNegative: true,
  options: {
    kills: { type: 'string', default: '10' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
    log: { type: 'string', default: 'jetstream' },
    encrypt: { type: 'boolean', default: true },
  },
})
const options = { ...values, kills: Number(values.kills), seed: Number(values.seed), log: values.log as LogKind }
console.log(`marker campaign: ${JSON.stringify(options)}`)
const { writes, files, found } = await runMarkerCampaign({ ...options, report: console.log })
console.log([`${writes} writes; ${found.length} of ${files} files contain the marker`, ...found].join('\n'))
process.exit(found.length === 0 ? 0 : 1)
