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

/** Runs a suite. If it is conditional, it records the result, so that CI leaves it out once the record is committed. */
export async function recording(suite: string, run: () => Promise<Outcome>): Promise<Outcome> {
  const paths = OWN_FILES[suite]
  if (!paths || !existsSync('.git')) return run()
  const [files, ownFiles] = [digestOf(), digestOf(paths)]
  const outcome = await run()
  const date = new Date().toISOString()
  try {
    if (!outcome.succeeded) recordFailure(suite, date)
    else if (files === digestOf()) recordPass(suite, { files, ownFiles, date, seconds: Math.floor(outcome.seconds) })
  } catch (error) {
    console.log(`The result of ${suite} cannot be recorded: ${(error as Error).message}`)
  }
  return outcome
}
