/** Reads the results of a suite from AVA's output, and writes the summary of a run. */
import { stripVTControlCharacters } from 'node:util'

const SKIPPED_TEST = /^\s*- \[skip\] (.*)$/
const FAILED_TEST = /^\s*[✘×] (?:\[fail\]: )?(.*)$/
/** AVA omits its own count of passed tests after a failure. */
const PASSED_TEST = /^\s*[✔√] /
const FAILED_COUNT =
  /^\s*(\d+) (?:(?:tests?|hooks?) failed|uncaught exceptions?|unhandled rejections?|tests? remained pending.*)$/
/** A file of a group is one test for AVA. It is not counted, because the group prints the file's own tests. */
const FILE_OF_GROUP = /^\s*[✔√] (?:group-\d+ › )?\S+\.test\.ts(?: \(.*\))?$/
const FILE_TIME = /^\s*(\S+) took (\d+\.\d) s\.$/
const SLOWEST_FILES = 5

/** A failed suite is reported with its last lines, because a CI service may show only the end of the output. */
const LAST_LINES = 60
const LINE_CHARACTERS = 600

export const timeLine = (file: string, seconds: number): string => `  ${file} took ${seconds.toFixed(1)} s.`

/** Returns whether a line reports only progress. */
export function isProgress(output: string): boolean {
  const line = stripVTControlCharacters(output)
  return PASSED_TEST.test(line) || FILE_TIME.test(line)
}

export class Results {
  passed = 0
  failed = 0
  readonly skips: string[] = []
  readonly failures: string[] = []
  readonly lastLines: string[] = []
  readonly files: { file: string; seconds: number }[] = []

  read(output: string): void {
    const line = stripVTControlCharacters(output)
    if (line.trim() && !isProgress(line) && this.lastLines.push(line.slice(0, LINE_CHARACTERS)) > LAST_LINES)
      this.lastLines.shift()
    if (PASSED_TEST.test(line) && !FILE_OF_GROUP.test(line)) this.passed += 1
    const [, file, seconds] = FILE_TIME.exec(line) ?? []
    if (file !== undefined) this.files.push({ file, seconds: Number(seconds) })
    this.failed += Number(FAILED_COUNT.exec(line)?.[1] ?? 0)
    const [, title] = SKIPPED_TEST.exec(line) ?? []
    if (title !== undefined) this.skips.push(title)
    const [, failure] = FAILED_TEST.exec(line) ?? []
    if (failure !== undefined) this.failures.push(failure)
  }
}

export type Outcome = { name: string; seconds: number; succeeded: boolean; results: Omit<Results, 'read'> }

/** The facts about a whole run. `leftOut` names the conditional suites that it did not need. */
export type RunFacts = { seconds: number; leftOut: string[]; seed: string | undefined }

/** Returns the closing lines of a run: the times of files and suites, the skipped and failed tests, and the totals. */
export function summary(outcomes: Outcome[], { seconds, leftOut, seed }: RunFacts): string[] {
  const width = Math.max(...outcomes.map(({ name }) => name.length))
  const suites = outcomes.map(outcome => {
    const verdict = outcome.succeeded ? 'ok    ' : 'FAILED'
    return `  ${outcome.name.padEnd(width)}  ${verdict}  ${duration(outcome.seconds).padStart(11)}  ${totals([outcome])}`
  })
  const failed = outcomes.filter(({ succeeded }) => !succeeded)
  return [
    ...failed.flatMap(({ name, results }) =>
      section(
        `${name} ended with these lines:`,
        results.lastLines.map(line => `  | ${line}`),
      ),
    ),
    ...section(
      'Slowest files:',
      outcomes.flatMap(outcome => slowestOf(outcome, width)),
    ),
    ...section('Suites:', suites),
    ...section(
      'Left out, because their files have not changed since their last pass:',
      leftOut.map(name => `  ${name}`),
    ),
    ...section(
      'Skipped:',
      outcomes.flatMap(({ name, results }) => results.skips.map(title => `  ${name}: ${title}`)),
    ),
    ...section('Failed:', outcomes.flatMap(failuresOf)),
    `The suites took ${duration(seconds)}.${seed ? ` TAVOLA_TEST_SEED=${seed} repeats their seeds.` : ''}`,
    totals(outcomes),
  ]
}

export function duration(seconds: number): string {
  const whole = Math.round(seconds)
  return `${Math.floor(whole / 60)} min ${String(whole % 60).padStart(2, '0')} s`
}

function slowestOf({ name, results }: Outcome, width: number): string[] {
  return results.files
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, SLOWEST_FILES)
    .map(({ file, seconds }) => `  ${name.padEnd(width)}  ${duration(seconds).padStart(11)}  ${file}`)
}

function failuresOf({ name, succeeded, results: { failures } }: Outcome): string[] {
  return succeeded || failures.length > 0 ? failures.map(title => `  ${name}: ${title}`) : [`  ${name}`]
}

function section(heading: string, lines: string[]): string[] {
  return lines.length === 0 ? [] : [heading, ...lines, '']
}

/** A suite that fails without a failed test, such as the type check, counts as one failure. */
function totals(outcomes: Outcome[]): string {
  const sum = (count: (outcome: Outcome) => number) => outcomes.reduce((total, one) => total + count(one), 0)
  const passed = sum(({ results }) => results.passed)
  const failed = sum(({ results, succeeded }) => Math.max(results.failed, succeeded ? 0 : 1))
  return `${passed} passed, ${failed} failed, ${sum(({ results }) => results.skips.length)} skipped`
}
