/** Runs many seeds in child processes, so that a run that hangs can be reported with its seed. */
import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { add, type Coverage } from './coverage.ts'
import { type Selection, scenarioOf } from './scenarios.ts'

export type Failure = { seed: number; failure: string }

export type CampaignOptions = Selection & {
  from: number
  seeds: number
  jobs?: number
  report(failure: Failure): void
}

export type CampaignResult = {
  failures: Failure[]
  /** The number of seeds that were run. */
  seeds: number
  events: number
  cpuMs: number
  coverage: Coverage
  counts: Map<string, number>
}

type Part = Omit<CampaignOptions, 'report' | 'jobs'> & { step: number }
type Word = { seed: number } | { failure: Failure } | { result: CampaignResult }

/** A run normally takes a second, and far longer at a low priority. After this time it counts as hung. */
const SEED_MS = 600_000

const THIS = fileURLToPath(import.meta.url)

export async function campaign({ jobs = 1, report, ...options }: CampaignOptions): Promise<CampaignResult> {
  const parts = Array.from({ length: jobs }, (_, i) => ({
    ...options,
    from: options.from + i,
    seeds: options.seeds - i,
    step: jobs,
  }))
  const results = await Promise.all(parts.map(part => runElsewhere(part, report)))
  const whole = emptyResult()
  for (const { failures, seeds, events, cpuMs, coverage, counts } of results) {
    whole.failures.push(...failures)
    whole.seeds += seeds
    whole.events += events
    whole.cpuMs += cpuMs
    add(whole.coverage, coverage)
    for (const [what, times] of counts) whole.counts.set(what, (whole.counts.get(what) ?? 0) + times)
  }
  return whole
}

function emptyResult(): CampaignResult {
  return { failures: [], seeds: 0, events: 0, cpuMs: 0, coverage: new Map(), counts: new Map() }
}

async function runPart(
  { from, seeds, size, requests, hidden, plant, step }: Part,
  tell: (word: Word) => void,
): Promise<CampaignResult> {
  const { plants, draw, run } = scenarioOf({ size, requests, hidden, plant })
  const takeOut = plant === undefined ? undefined : plants[plant]!.plant()
  const result = emptyResult()
  const before = process.cpuUsage()
  for (let seed = from; seed < from + seeds; seed += step) {
    tell({ seed })
    const { failures, events, counts } = await run(draw(seed), { coverage: result.coverage })
    result.seeds += 1
    result.events += events
    for (const [what, times] of counts) result.counts.set(what, (result.counts.get(what) ?? 0) + times)
    if (failures.length === 0) continue
    const failure = { seed, failure: failures[0]! }
    result.failures.push(failure)
    tell({ failure })
  }
  takeOut?.()
  const { user, system } = process.cpuUsage(before)
  result.cpuMs = (user + system) / 1000
  return result
}

function runElsewhere(part: Part, report: (failure: Failure) => void): Promise<CampaignResult> {
  return new Promise((resolve, reject) => {
    const child = fork(THIS, [JSON.stringify(part)], { serialization: 'advanced' })
    const failures: Failure[] = []
    const failed = (failure: Failure) => {
      failures.push(failure)
      report(failure)
    }
    let watch: NodeJS.Timeout | undefined
    const begun = (seed: number) => {
      const giveUp = () => {
        failed({ seed, failure: `it has not ended after ${SEED_MS / 1000} s of real time` })
        resolve({ ...emptyResult(), seeds: (seed - part.from) / part.step + 1, failures })
        child.kill('SIGKILL')
      }
      watch = setTimeout(giveUp, SEED_MS)
    }
    child.on('message', (word: Word) => {
      clearTimeout(watch)
      if ('seed' in word) begun(word.seed)
      else if ('failure' in word) failed(word.failure)
      else resolve(word.result)
    })
    child.on('error', reject)
    child.on('exit', code => {
      clearTimeout(watch)
      if (code !== 0) reject(new Error(`a part of the campaign ended with ${code}`))
    })
  })
}

if (process.send && process.argv[1] === THIS) {
  const tell = (word: Word) => process.send!(word)
  const result = await runPart(JSON.parse(process.argv[2]!) as Part, tell)
  tell({ result })
  process.disconnect()
}
