/** Runs one part, and records how it has ended. */
import { CAMPAIGNS } from '../choices/campaigns.ts'
import type { Choices } from '../choices/choice.ts'
import { SUITES } from '../choices/suites.ts'
import { runWithin } from './deadline.ts'
import { ownFilesOf, PART_MINUTES, PARTS } from './parts.ts'
import { digestOf, recordFailure, recordPass } from './records.ts'

export type Outcome = { hasPassed: boolean; seconds: number; result: string }

const LIMIT_MS = PART_MINUTES * 60_000
const CHOICES: Record<string, Choices> = { suite: SUITES, campaign: CAMPAIGNS }

/** Programs are fetched first, because compiling them does not count towards the part's time. */
async function fetchPrograms([script = '', , choice = '']: string[]): Promise<boolean> {
  const [command] = CHOICES[script]?.[choice]?.[0].match(/^sh scripts\/fetch [\w -]+/) ?? []
  return command === undefined || (await runWithin(['sh', '-c', command], LIMIT_MS)) === 'passed'
}

export async function runPart(part: string): Promise<Outcome> {
  const args = PARTS[part]!.split(' ')
  const ownPaths = ownFilesOf(part)
  const [files, ownFiles] = [digestOf(), ownPaths && digestOf(ownPaths)]
  console.log(`\n== ${part}: npm run ${PARTS[part]}`)
  const hasPrograms = await fetchPrograms(args)
  const began = performance.now()
  const result = hasPrograms ? await runWithin(['npm', 'run', ...args], LIMIT_MS) : 'lacks its programs'
  const seconds = Math.floor((performance.now() - began) / 1000)
  const date = new Date().toISOString()
  if (result !== 'passed') {
    recordFailure(part, date)
    return { hasPassed: false, seconds, result }
  }
  if (files !== digestOf())
    return { hasPassed: true, seconds, result: 'passed, but does not count, because files changed while it ran' }
  recordPass(part, { files, ownFiles, date, seconds })
  return { hasPassed: true, seconds, result }
}
