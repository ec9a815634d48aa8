/** Gives the suites a seed that changes with each commit, so that every run of CI tries new schedules. */
import { execFileSync } from 'node:child_process'

/** Seven digits of the hash leave room to count upward from the seed within 31 bits. */
const HASH_DIGITS = 7

/** Returns `TAVOLA_TEST_SEED`, which repeats an earlier run, or else a number that is derived from the commit's hash. */
export function commitSeed(): number {
  const chosen = process.env.TAVOLA_TEST_SEED
  if (chosen) {
    if (!/^\d{1,9}$/.test(chosen))
      throw new Error(`TAVOLA_TEST_SEED must have one to nine digits, but it is "${chosen}".`)
    return Number(chosen)
  }
  const hash = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: import.meta.dirname, encoding: 'utf8' })
  return Number.parseInt(hash.slice(0, HASH_DIGITS), 16)
}
