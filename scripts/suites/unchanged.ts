/**
 * Decides whether CI leaves out a conditional suite. It compares with the record of passes, and not with an earlier
 * commit, because a clone cannot tell which of its commits have been tested.
 */
import { OWN_FILES } from '../choices/own-files.ts'
import { digestOf, lastPass } from '../release-check/records.ts'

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
