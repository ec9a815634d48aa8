/** `npm run campaign -- bulk --kills 30 --seed 1 [--cluster]` */
import { parseArgs } from 'node:util'
import { runBulkCampaign } from './bulk/campaign.ts'

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '30' },
    records: { type: 'string', default: '40000' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
    cluster: { type: 'boolean', default: false },
  },
})
const [kills, records, seed] = [Number(values.kills), Number(values.records), Number(values.seed)]
console.log(`bulk campaign: ${kills} kills, seed ${seed}`)
const totals = await runBulkCampaign({ kills, records, seed, isCluster: values.cluster, report: console.log })
console.log(`${kills} kills in ${totals.operations} operations: no record repeated, ${totals.newer} newer writes kept`)
