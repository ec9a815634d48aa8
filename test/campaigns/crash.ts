/**
 * `npm run campaign -- crash --rounds 30 --seed 1` kills one process under six workloads. `--only items,streams` chooses
 * among them. `--cluster` kills the processes of a cluster instead, under the workloads `triggers` and `bulk`.
 */
import { parseArgs } from 'node:util'
import { runCrashCampaign } from './crash/campaign.ts'

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '30' },
    only: { type: 'string' },
    cluster: { type: 'boolean', default: false },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
  },
})
const [rounds, seed] = [Number(values.rounds), Number(values.seed)]
console.log(`crash campaign: ${rounds} rounds, seed ${seed}`)
await runCrashCampaign({ rounds, seed, only: values.only?.split(','), isCluster: values.cluster, report: console.log })
console.log('all checks passed')
process.exit()
