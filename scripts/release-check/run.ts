/** Runs the tests that a release needs. docs/internals/releasing.md describes its use. */
import { CAMPAIGNS } from '../choices/campaigns.ts'
import type { Choices } from '../choices/choice.ts'
import { SUITES } from '../choices/suites.ts'
import { duration } from '../suites/results.ts'
import { runWithin } from './deadline.ts'
import { CI_PARTS, LONG_PARTS, PART_MINUTES, PARTS } from './parts.ts'
import { digestOf, lastPass, recordFailure, recordPass } from './records.ts'

const USAGE = `Usage: npm run release-check [-- ARGUMENTS]

  (none)           Runs every part that has not passed on this commit.
  PART...          Runs these parts, also if they have passed.
  --list           Shows the parts, and when each has passed.
  --verify         Fails unless every part has passed on this commit.
  --names ci|long  Prints the names of the parts within or outside CI, as JSON.`

const LIMIT_MS = PART_MINUTES * 60_000
const CHOICES: Record<string, Choices> = { suite: SUITES, campaign: CAMPAIGNS }
const WIDTH = Math.max(...Object.keys(PARTS).map(part => part.length))

function missingParts(): string[] {
  const files = digestOf()
  return Object.keys(PARTS).filter(part => lastPass(part)?.files !== files)
}

/** Programs are fetched first, because compiling them does not count towards the part's time. */
async function fetchPrograms([script = '', , choice = '']: string[]): Promise<boolean> {
  const [command] = CHOICES[script]?.[choice]?.[0].match(/^sh scripts\/fetch [\w -]+/) ?? []
  return command === undefined || (await runWithin(['sh', '-c', command], LIMIT_MS)) === 'passed'
}

async function runPart(part: string): Promise<{ hasPassed: boolean; line: string }> {
  const [args, files] = [PARTS[part]!.split(' '), digestOf()]
  console.log(`\n== ${part}: npm run ${PARTS[part]}`)
  const hasPrograms = await fetchPrograms(args)
  const began = performance.now()
  const result = hasPrograms ? await runWithin(['npm', 'run', ...args], LIMIT_MS) : 'lacks its programs'
  const seconds = Math.round((performance.now() - began) / 1000)
  const line = `  ${part.padEnd(WIDTH)}  ${duration(seconds).padStart(11)}  ${result}`
  const date = new Date().toISOString()
  if (result !== 'passed') {
    recordFailure(part, date)
    return { hasPassed: false, line }
  }
  if (files !== digestOf()) return { hasPassed: true, line: `${line}, but does not count, because files changed` }
  recordPass(part, { files, date, seconds })
  return { hasPassed: true, line }
}

async function runParts(parts: string[]): Promise<void> {
  const lines = ['']
  for (const part of parts) {
    const { hasPassed, line } = await runPart(part)
    lines.push(line)
    if (!hasPassed) process.exitCode = 1
  }
  const total = Object.keys(PARTS).length
  console.log(`${lines.join('\n')}\n${total - missingParts().length} of ${total} parts have passed on this commit.`)
}

function list(): void {
  for (const [part, command] of Object.entries(PARTS)) {
    const pass = lastPass(part)
    const state = pass ? `  (passed on ${pass.date.slice(0, 10)} in ${duration(pass.seconds)})` : ''
    console.log(`${part.padEnd(WIDTH)}  npm run ${command}${state}`)
  }
}

function fail(message: string, code = 1): never {
  console.error(message)
  process.exit(code)
}

function verify(): void {
  const missing = missingParts()
  if (missing.length > 0)
    fail(`These parts have not passed on this commit: ${missing.join(', ')}.\nRun \`npm run release-check\`.`)
  console.log('Every part has passed on this commit.')
}

const words = process.argv.slice(2)
switch (words.join(' ')) {
  case '':
    await runParts(missingParts())
    break
  case '--list':
    list()
    break
  case '--verify':
    verify()
    break
  case '--names ci':
  case '--names long':
    console.log(JSON.stringify(Object.keys(words[1] === 'ci' ? CI_PARTS : LONG_PARTS)))
    break
  case '--help':
    console.log(USAGE)
    break
  default: {
    const unknown = words.find(word => !Object.hasOwn(PARTS, word))
    if (unknown !== undefined) fail(`"${unknown}" is not a part. ${USAGE}`, 2)
    await runParts(words)
  }
}
