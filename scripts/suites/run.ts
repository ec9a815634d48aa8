/**
 * Runs every suite of a plan, also after a failure, and prints a summary. Usage: run.ts PLAN [--quiet]
 * A conditional suite is left out if its files are those of its last pass.
 * With `--quiet`, only suites that fail print their output, without the tests that passed.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { OWN_FILES } from '../choices/own-files.ts'
import { SUITES } from '../choices/suites.ts'
import { CI_PARTS } from '../release-check/parts.ts'
import { PLANS, type Plan } from './plans.ts'
import { isProgress, type Outcome, Results, summary } from './results.ts'
import { isUnchanged, recording } from './unchanged.ts'

/** A process that a suite leaves behind may keep the output open, so the wait for its end is limited. */
const OUTPUT_GRACE_MS = 10_000

/** This file collects the outcomes of several runs. The suites must not inherit it, because one tests this runner. */
const { TAVOLA_RESULTS: resultsFile, ...env } = process.env

const [name = '', ...options] = process.argv.slice(2)
const isQuiet = options.includes('--quiet')

const leftOut: string[] = []

const secondsSince = (time: number) => (performance.now() - time) / 1000

async function runSuite(name: string, prefix: string): Promise<Outcome> {
  const began = performance.now()
  const results = new Results()
  const script = name in SUITES ? ['suite', '--', name] : [name]
  const withheld: string[] = []
  if (isQuiet) console.log(`Running npm run ${script.join(' ')}`)
  const child = spawn('npm', ['run', ...script], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  const outputs = [child.stdout, child.stderr]
  for (const input of outputs)
    createInterface({ input }).on('line', line => {
      results.read(line)
      if (!isQuiet) console.log(prefix + line)
      else if (!isProgress(line)) withheld.push(line)
    })
  const closed = new Promise(resolve => child.once('close', resolve))
  const [code] = await once(child, 'exit')
  await Promise.race([closed, sleep(OUTPUT_GRACE_MS, undefined, { ref: false })])
  for (const output of outputs) output.destroy()
  if (code !== 0) for (const line of withheld) console.log(line)
  return { name, seconds: secondsSince(began), succeeded: code === 0, results }
}

async function runPlan(plan: Plan, isBesideOthers = false): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const stage of plan) {
    const unchanged = stage.filter(isUnchanged)
    leftOut.push(...unchanged)
    const names = stage.filter(name => !unchanged.includes(name))
    const isShared = isBesideOthers || names.length > 1
    outcomes.push(...(await Promise.all(names.map(name => runNamed(name, isShared)))).flat())
  }
  return outcomes
}

/** Only CI records every part, so that `npm test` alone changes no file. */
function runNamed(name: string, isShared: boolean): Promise<Outcome[]> {
  const plan = PLANS[name]
  const run = async () => (plan ? runPlan(plan, isShared) : [await runSuite(name, isShared ? `[${name}] ` : '')])
  return name in OWN_FILES || (resultsFile && name in CI_PARTS) ? recording(name, run) : run()
}

if (!PLANS[name] || options.some(option => option !== '--quiet')) {
  console.error(`Usage: run.ts ${Object.keys(PLANS).join('|')}. To run single files, use \`npm run ava -- FILE\`.`)
  process.exit(2)
}

const began = performance.now()
const text = resultsFile && readFileSync(resultsFile, 'utf8')
const earlier: { seconds: number; outcomes: Outcome[] } = text ? JSON.parse(text) : { seconds: 0, outcomes: [] }
const outcomes = [...earlier.outcomes, ...(await runNamed(name, false))]
const seconds = earlier.seconds + secondsSince(began)
if (resultsFile) writeFileSync(resultsFile, JSON.stringify({ seconds, outcomes }))
console.log(`\n${summary(outcomes, { seconds, leftOut, seed: env.TAVOLA_TEST_SEED }).join('\n')}`)
process.exitCode = outcomes.every(({ succeeded }) => succeeded) ? 0 : 1
