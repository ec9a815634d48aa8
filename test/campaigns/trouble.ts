/**
 * `npm run campaign -- trouble [--only drain-1,pool] [--minutes 120] [--seed 1]` lets two teams work on real kubelets
 * while the installation is upgraded, drained and damaged. It needs root. Each kind of step is taken once. `--only` runs
 * the upgrade and then these steps. Without it, `--minutes` repeats the routine steps until that time.
 */
import { parseArgs } from 'node:util'
import { runTrouble } from './trouble/campaign.ts'

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '0' },
    only: { type: 'string' },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
  },
})
const seed = Number(values.seed)
console.log(`seed ${seed}`)
const wrong = await runTrouble({
  minutes: Number(values.minutes),
  only: values.only?.split(','),
  seed,
  report: console.log,
})
console.log(wrong.length === 0 ? 'all checks passed' : `FAILED: ${wrong.join('; ')}`)
process.exit(wrong.length === 0 ? 0 : 1)
