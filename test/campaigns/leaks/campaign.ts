/** Runs the phases on one cluster. A phase measures all levels after each of its rounds, and is judged by itself. */
import { randomOf } from '../../../scripts/harness/random.ts'
import { makeTempFolder } from '../../helpers/temp.ts'
import { plant } from '../faults/planted.ts'
import { ADJUSTMENTS, LEAKS } from './changes.ts'
import { judgeLevels, type Sample } from './judge.ts'
import { measureLevels } from './levels.ts'
import { PHASES, type Phase } from './phases.ts'
import { Site } from './site.ts'
import { Work } from './work.ts'

export type LeakOptions = {
  only: string[] | undefined
  rounds: number
  planted: string[]
  reportsAll: boolean
  seed: number
  report(line: string): void
}

/** The growth of these levels is reported even if they pass. */
const HEADLINES = /^(storage|server), (heap|buffers|native)$/

/** Returns the levels that failed. Errors: a name is unknown, a request has failed, or a process has ended. */
export async function runLeaks(options: LeakOptions): Promise<string[]> {
  const { only = Object.keys(PHASES), planted, rounds, seed, report } = options
  if (!(rounds >= 1)) throw new Error('The number of rounds must be positive.')
  const phases = only.map(name => choose('phase', PHASES, name))
  const build = await plant({ changes: [...ADJUSTMENTS, ...planted.flatMap(name => choose('leak', LEAKS, name))] })
  const folder = await makeTempFolder()
  report(`The logs are in ${folder.path}, and are kept after a failure.`)
  const site = await Site.prepare(folder.path, build.main)
  const wrong: string[] = []
  try {
    await site.start()
    const work = new Work(site, randomOf(seed, 0))
    await work.setUp()
    for (const phase of phases) wrong.push(...(await runPhase(phase, site, work, options)))
  } finally {
    await site.stop()
    await build.remove()
  }
  if (wrong.length === 0) await folder.remove()
  return wrong
}

function choose<T>(kind: string, choices: Record<string, T>, name: string): T {
  if (!Object.hasOwn(choices, name))
    throw new Error(`There is no ${kind} ${name}, but ${Object.keys(choices).join(', ')}.`)
  return choices[name]!
}

async function runPhase(
  { unit, round, limits }: Phase,
  site: Site,
  work: Work,
  options: LeakOptions,
): Promise<string[]> {
  const { rounds, reportsAll, report } = options
  const began = performance.now()
  const samples: Sample[] = []
  let count = 0
  while (samples.length < rounds) {
    count += await round(work)
    await site.untilSettled()
    samples.push({ count, levels: await measureLevels(site) })
  }
  report(`${count} ${unit}s in ${Math.round((performance.now() - began) / 1000)} s`)
  const verdicts = judgeLevels(samples, limits)
  for (const { name, slope, limit, isSteady, holds } of verdicts) {
    const line = `  ${name}: ${Number(slope.toPrecision(3))} per ${unit}${isSteady ? ', steadily' : ''}; the limit is ${limit}`
    const series = samples.map(({ levels }) => levels[name]).join(' ')
    if (!holds || reportsAll) report(`${line}: ${holds ? 'passed' : 'FAILED'} (${series})`)
    else if (HEADLINES.test(name)) report(line)
  }
  return verdicts.filter(({ holds }) => !holds).map(({ name }) => `${name} per ${unit}`)
}
