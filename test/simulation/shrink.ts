/** From a script that fails to a shorter one that fails the same way. */
import type { Scenario, Shrinkable } from './scenarios.ts'

/** Strips numbers and names from a failure, so that shrinking does not switch to a different failure. */
export function kindOf(failure: string): string {
  return failure
    .split('\n')[0]!
    .replace(/[0-9a-f]{8}-[0-9a-f-]{27}/g, 'id')
    .replace(/[\d[{"].*/s, '')
    .slice(0, 40)
}

/** Finds a shorter script that still produces `failure`, with at most `runs` runs. */
export async function shrink(
  { run }: Scenario,
  script: Shrinkable,
  failure: string,
  runs: number,
): Promise<Shrinkable> {
  const kind = kindOf(failure)
  let best = script
  let left = runs
  const isBetter = async (candidate: Shrinkable) => {
    left -= 1
    const { failures } = await run(candidate)
    if (!failures.some(each => kindOf(each) === kind)) return false
    best = candidate
    return true
  }
  for (const list of ['faults', 'steps', 'faults', 'steps'] as const) {
    for (let size = Math.ceil(best[list].length / 2); size >= 1; size = Math.floor(size / 2)) {
      for (let from = 0; from < best[list].length && left > 0; ) {
        const candidate = { ...best, [list]: best[list].toSpliced(from, size) }
        if (!(await isBetter(candidate))) from += size
      }
    }
  }
  return best
}
