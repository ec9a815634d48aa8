/** Chooses among cases that are too many for each run of CI. Other commits choose others. */
import { commitSeed } from '../../scripts/harness/commit-seed.ts'
import { randomOf } from '../../scripts/harness/random.ts'

/**
 * Returns `count` cases in their order, or all of them if `TAVOLA_TEST_EVERY_CASE` is set.
 * Choices with another `draw` are independent.
 */
export function someCases<T>(cases: readonly T[], count: number, draw = 0): T[] {
  const chosen = [...cases]
  if (process.env.TAVOLA_TEST_EVERY_CASE) return chosen
  const random = randomOf(commitSeed(), draw)
  while (chosen.length > count) chosen.splice(random.below(chosen.length), 1)
  return chosen
}
