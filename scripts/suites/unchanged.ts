/**
 * Decides whether CI leaves out a conditional suite. It compares with the record of passes, and not with an earlier
 * commit, because a clone cannot tell which of its commits have been tested.
 */
import { existsSync } from 'node:fs'
import { OWN_FILES } from '../choices/own-files.ts'
import { digestOf, lastPass, recordFailure, recordPass } from '../release-check/records.ts'
import type { Outcome } from './results.ts'

/** Returns whether the suite has passed with exactly its present files. If that is unknown, the suite must run. */
export function isUnchanged(suite: string): boolean {
  const paths = OWN_FILES[suite]
  if (!paths) return false
  try {
    return lastPass(suite)?.ownFiles === digestOf(paths)
  } catch (error) {
    console.log(`${suite} runs, because it is unknown whether its files have changed: ${(error as Error).message}`)
    return false
  }
}

/**
 * Runs a part of the release check, and records the result. Once the record is committed, CI leaves out a conditional
 * suite, and the release check spends its time on other parts.
 */
export async function recording(part: string, run: () => Promise<Outcome[]>): Promise<Outcome[]> {
  if (!existsSync('.git')) return run()
  const paths = OWN_FILES[part]
  const [files, ownFiles, began] = [digestOf(), paths && digestOf(paths), performance.now()]
  const outcomes = await run()
  const [date, seconds] = [new Date().toISOString(), Math.floor((performance.now() - began) / 1000)]
  try {
    if (outcomes.some(({ succeeded }) => !succeeded)) recordFailure(part, date)
    else if (files === digestOf()) recordPass(part, { files, ownFiles, date, seconds })
  } catch (error) {
    console.log(`The result of ${part} cannot be recorded: ${(error as Error).message}`)
  }
  return outcomes
}
