/** Runs the tests that a release needs. docs/internals/releasing.md describes its use. */
import { execFileSync } from 'node:child_process'
import { duration } from '../suites/results.ts'
import { RECORD } from './digest.ts'
import { fitting } from './oldest.ts'
import { CI_PARTS, expectedMinutesOf, LONG_PARTS, PARTS } from './parts.ts'
import { digestOf, lastPass, lastRun, mergeRecords } from './records.ts'
import { runPart } from './run-part.ts'

const USAGE = `Usage: npm run release-check [-- ARGUMENTS]

  (none)            Runs every part that has not passed on these files.
  PART...           Runs these parts, also if they have passed.
  --oldest MINUTES  Spends this time on the parts whose last pass is oldest.
  --list            Shows the parts, their durations and their last runs.
  --verify          Fails unless every part has passed on the files of this commit.
  --merge FILE...   Adds the records of other machines to ${RECORD}.
  --names ci|long   Prints the names of the parts within or outside CI, as JSON.`

const NAMES = Object.keys(PARTS)
const WIDTH = Math.max(...NAMES.map(part => part.length))

const secondsOf = (part: string): number => lastRun(part)?.seconds ?? 60 * expectedMinutesOf(part)
const rowOf = (part: string, seconds: number, text: string): string =>
  `${part.padEnd(WIDTH)}  ${duration(seconds).padStart(11)}  ${text}`

function missingParts(): string[] {
  const files = digestOf()
  return NAMES.filter(part => lastPass(part)?.files !== files)
}

async function runParts(parts: Iterable<string>): Promise<void> {
  const lines = ['']
  for (const part of parts) {
    const { hasPassed, seconds, result } = await runPart(part)
    lines.push(`  ${rowOf(part, seconds, result)}`)
    if (!hasPassed) process.exitCode = 1
  }
  lines.push(`${NAMES.length - missingParts().length} of ${NAMES.length} parts have passed on these files.`)
  const failed = NAMES.filter(part => lastRun(part) && !lastPass(part))
  if (failed.length > 0) lines.push(`These parts failed when they last ran: ${failed.join(', ')}.`)
  console.log(lines.join('\n'))
}

async function runOldest(words: string[]): Promise<void> {
  const seconds = 60 * Number(words[0])
  if (words.length !== 1 || !(seconds > 0)) fail(`--oldest needs a number of minutes above 0. ${USAGE}`, 2)
  const candidates = NAMES.map(part => ({ part, seconds: secondsOf(part), run: lastRun(part) }))
  const tooLong = candidates.filter(candidate => candidate.seconds > seconds)
  const began = performance.now()
  await runParts(fitting(candidates, seconds, () => (performance.now() - began) / 1000))
  if (tooLong.length === 0) return
  const needed = Math.ceil(Math.max(...tooLong.map(candidate => candidate.seconds)) / 60)
  const names = tooLong.map(({ part }) => part).join(', ')
  console.log(`These parts never fit into this time: ${names}. Give them their turn with --oldest ${needed}.`)
}

function stateOf(part: string, files: string): string {
  const run = lastRun(part)
  if (!run) return 'never run'
  const day = run.date.slice(0, 10)
  if ('failed' in run) return `failed on ${day}`
  return `passed on ${day}${run.files === files ? '' : ' with other files'}`
}

function list(): void {
  const files = digestOf()
  for (const part of NAMES)
    console.log(rowOf(part, secondsOf(part), `npm run ${PARTS[part]}  (${stateOf(part, files)})`))
  const minutes = Math.ceil(NAMES.reduce((sum, part) => sum + secondsOf(part), 0) / 60)
  const estimates = NAMES.filter(part => lastRun(part)?.seconds === undefined).length
  const total = `${Math.floor(minutes / 60)} h ${minutes % 60} min`
  console.log(`\nThe ${NAMES.length} parts take ${total}. The durations of ${estimates} of them are estimates.`)
}

function fail(message: string, code = 1): never {
  console.error(message)
  process.exit(code)
}

/** A release names its commit, so only the record may differ from that. */
function verify(): void {
  const changes = execFileSync('git', ['status', '--porcelain', '--', '.', `:!${RECORD}`], { encoding: 'utf8' })
  if (changes !== '') fail('The checkout has uncommitted changes. Commit or remove them first.')
  const missing = missingParts()
  if (missing.length > 0)
    fail(`These parts have not passed on these files: ${missing.join(', ')}.\nRun \`npm run release-check\`.`)
  console.log('Every part has passed on these files.')
}

const words = process.argv.slice(2)
const line = words.join(' ')
if (line === '') await runParts(missingParts())
else if (words[0] === '--oldest') await runOldest(words.slice(1))
else if (words[0] === '--merge' && words.length > 1) mergeRecords(words.slice(1))
else if (line === '--list') list()
else if (line === '--verify') verify()
else if (line === '--names ci') console.log(JSON.stringify(Object.keys(CI_PARTS)))
else if (line === '--names long') console.log(JSON.stringify(Object.keys(LONG_PARTS)))
else if (line === '--help') console.log(USAGE)
else {
  const unknown = words.find(word => !Object.hasOwn(PARTS, word))
  if (unknown !== undefined) fail(`"${unknown}" is not a part. ${USAGE}`, 2)
  await runParts(words)
}
