/** Runs every suite of a plan, also after a failure, and prints a summary. Usage: run.ts test|ci */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { SUITES } from '../choices/suites.ts'
import { PLANS } from './plans.ts'
import { duration, type Outcome, Results, summary } from './results.ts'

/** A process that a suite leaves behind may keep the output open, so the wait for its end is limited. */
const OUTPUT_GRACE_MS = 10_000

const secondsSince = (time: number) => (performance.now() - time) / 1000

async function runSuite(name: string, prefix: string): Promise<Outcome> {
  const began = performance.now()
  const results = new Results()
  const script = name in SUITES ? ['suite', '--', name] : [name]
  const child = spawn('npm', ['run', ...script], { stdio: ['ignore', 'pipe', 'pipe'] })
  const outputs = [child.stdout, child.stderr]
  for (const input of outputs)
    createInterface({ input }).on('line', line => {
      results.read(line)
      console.log(prefix + line)
    })
  const closed = new Promise(resolve => child.once('close', resolve))
  const [code] = await once(child, 'exit')
  await Promise.race([closed, sleep(OUTPUT_GRACE_MS, undefined, { ref: false })])
  for (const output of outputs) output.destroy()
  return { name, seconds: secondsSince(began), succeeded: code === 0, results }
}

const [name = '', ...rest] = process.argv.slice(2)
const plan = PLANS[name]
if (!plan || rest.length > 0) {
  console.error(`Usage: run.ts ${Object.keys(PLANS).join('|')}. To run single files, use \`npm run ava -- FILE\`.`)
  process.exit(2)
}

const began = performance.now()
const outcomes: Outcome[] = []
for (const stage of plan)
  outcomes.push(...(await Promise.all(stage.map(suite => runSuite(suite, stage.length > 1 ? `[${suite}] ` : '')))))
console.log(`\nThe suites took ${duration(secondsSince(began))}.\n\n${summary(outcomes).join('\n')}`)
process.exitCode = outcomes.every(({ succeeded }) => succeeded) ? 0 : 1
