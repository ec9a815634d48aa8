/**
 * Tests that do not run count as skipped, and their titles give the reason. `scripts/suites/` lists these reasons at the
 * end of a run. In CI, a test that lacks a program fails instead.
 */
import test, { type ExecutionContext } from 'ava'
import { separateSuite, titleWithReason } from '../../scripts/suites/results.ts'

export type Declare = (title: string, run: (t: ExecutionContext) => void | Promise<void>) => void

/** Declares tests that are skipped by design, also in CI. */
export function skipped(reason: string): Declare {
  return (title, run) => test.skip(titleWithReason(title, reason), run)
}

/** Returns `declare` if nothing is missing. Otherwise the declared tests are skipped, or fail in CI. */
export function testUnless(missing: string | undefined, declare: Declare = test): Declare {
  if (missing === undefined) return declare
  if (!process.env.CI || process.env.CI === 'false') return skipped(missing)
  return title => test(title, t => t.fail(missing))
}

/** Calls `declare` if nothing is missing. Otherwise one test with `title` stands for the group, as in `testUnless`. */
export function groupUnless(missing: string | undefined, title: string, declare: () => void): void {
  if (missing === undefined) declare()
  else testUnless(missing)(title, t => t.fail())
}

/** Returns the message of the error that `find` throws, which says what is missing. */
export function whyMissing(find: () => unknown): string | undefined {
  try {
    find()
  } catch (error) {
    return (error as Error).message
  }
  return undefined
}

export const isEndToEnd = process.env.TAVOLA_TEST_E2E === '1'

/** Returns `test.serial` in the end-to-end suites. Elsewhere the tests are skipped with the name of `suite`. */
export function endToEndTest(suite: string): Declare {
  return isEndToEnd ? test.serial : skipped(separateSuite(suite))
}

/** Calls `declare` in the end-to-end suites. Elsewhere one skipped test with `title` stands for the group. */
export function endToEndGroup(suite: string, title: string, declare: () => void): void {
  if (isEndToEnd) declare()
  else endToEndTest(suite)(title, t => t.fail())
}
