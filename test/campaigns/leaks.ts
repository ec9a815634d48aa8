/**
 * `npm run campaign -- leaks [--only requests,moves] [--rounds 13] [--plant open-log] [--all] [--seed 1]` repeats one kind
 * of work after another on a local cluster, and judges what grows with its count. `--plant` adds a leak, so the run must
 * fail. `--all` also prints the samples of the levels that pass. It needs Linux with glibc, and a C compiler.
 */
import { parseArgs } from 'node:util'
import { runLeaks } from './leaks/campaign.ts'
import { MIN_SAMPLES } from './leaks/judge.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    rounds: { type: 'string', default: String(MIN_SAMPLES) },
    plant: { type: 'string' },
    all: { type: 'boolean', default: false },
    seed: { type: 'string', default: String(Date.now() % 100_000) },
  },
})
const seed = Number(values.seed)
console.log(`seed ${seed}`)
const wrong = await runLeaks({
  only: values.only?.split(','),
  rounds: Number(values.rounds),
  planted: values.plant?.split(',') ?? [],
  reportsAll: values.all,
  seed,
  report: console.log,
})
console.log(wrong.length === 0 ? 'all checks passed' : `FAILED: ${wrong.join('; ')}`)
process.exit(wrong.length === 0 ? 0 : 1)
