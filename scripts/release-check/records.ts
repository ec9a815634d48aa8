/**
 * Remembers how each part ended when it last ran, and on which files. The record is committed, so that it survives a
 * change of machines. It is sorted and has one line for each part, so that branches can merge it.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { RECORD } from './digest.ts'

export { digestOf } from './digest.ts'

export type Pass = {
  /** The digest of all files. */
  files: string
  /** The digest of the suite's own files, if CI runs the suite only when they change. */
  ownFiles?: string
  /** The time at which the part ended, in ISO 8601. */
  date: string
  seconds: number
}

/** `seconds` is the duration of the last pass, if there was one, because a failed run may have ended early. */
export type Failure = { failed: true; date: string; seconds?: number }

export type Run = Pass | Failure

const readRuns = (path: string): Record<string, Run> => JSON.parse(readFileSync(path, 'utf8'))
const recordedRuns = (): Record<string, Run> => (existsSync(RECORD) ? readRuns(RECORD) : {})

function writeRuns(runs: Record<string, Run>): void {
  const parts = Object.keys(runs).sort()
  const lines = parts.map(part => `\n  ${JSON.stringify(part)}: ${JSON.stringify(runs[part])}`)
  writeFileSync(`${RECORD}.new`, `{${lines.join(',')}\n}\n`)
  renameSync(`${RECORD}.new`, RECORD)
}

export function lastRun(part: string): Run | undefined {
  const runs = recordedRuns()
  return Object.hasOwn(runs, part) ? runs[part] : undefined
}

/** Returns undefined if the part has never passed, or has failed since. */
export function lastPass(part: string): Pass | undefined {
  const run = lastRun(part)
  return run && !('failed' in run) ? run : undefined
}

export function recordPass(part: string, pass: Pass): void {
  writeRuns({ ...recordedRuns(), [part]: pass })
}

export function recordFailure(part: string, date: string): void {
  writeRuns({ ...recordedRuns(), [part]: { failed: true, date, seconds: lastRun(part)?.seconds } })
}

/** Adds the records of other machines. The latest run of each part counts. */
export function mergeRecords(paths: string[]): void {
  const runs = recordedRuns()
  for (const [part, run] of paths.flatMap(path => Object.entries(readRuns(path))))
    if (!Object.hasOwn(runs, part) || run.date > runs[part]!.date) runs[part] = run
  writeRuns(runs)
}
