/** Condenses the status into the few lines that the command and the console show first. */
import type { Problem } from '../state/problems/problem.ts'
import { reasonOf } from '../state/problems/reasons.ts'

/** How many more members of one part of the installation may fail without an outage. It is null if that is unknown. */
export type Tolerance = { of: string; failures: number | null }

export type Finding = Pick<Problem, 'reason' | 'level' | 'what' | 'doing'> & { consequences: string[] }

export type Diagnosis = { headline: string; findings: Finding[]; tolerance?: string }

/** More problems of one kind are counted instead of listed. */
const LISTED = 3

/** `problems` is the result of `withCauses`. `listed` limits the problems of each kind. */
export function diagnosisOf(problems: Problem[], tolerances: Tolerance[] = [], listed = LISTED): Diagnosis {
  const causes = problems.filter(({ causedBy }) => !causedBy)
  const consequences = Map.groupBy(problems, ({ causedBy }) => causedBy)
  const findings = [...Map.groupBy(causes, ({ reason }) => reason)].flatMap(([reason, alike]) => {
    const shown = alike.slice(0, listed).map(({ level, what, doing }): Finding => {
      return { reason, level, what, doing, consequences: [] }
    })
    const last = shown.at(-1)!
    last.what += more(alike.length - shown.length)
    const kinds = [...Map.groupBy(consequences.get(reason) ?? [], each => each.reason).values()]
    last.consequences = kinds.flatMap(kind =>
      kind.length > listed ? kind[0]!.what + more(kind.length - 1) : kind.map(({ what }) => what),
    )
    return shown
  })
  const parts = tolerances.map(({ of, failures }) => `${of} ${failures ?? 'unknown'}`)
  return {
    headline: headlineOf(problems),
    findings,
    ...(parts.length > 0 && { tolerance: `Further failures that can be tolerated: ${parts.join(', ')}.` }),
  }
}

function more(count: number): string {
  return count > 0 ? ` (and ${count} more like this)` : ''
}

function headlineOf(problems: Problem[]): string {
  const [worst] = problems
  if (!worst) return 'Healthy: no problems'
  if (worst.level === 'down') return 'Unavailable: some requests fail'
  if (worst.level === 'note') return 'Healthy: all requests are served'
  return problems.some(({ reason }) => reasonOf(reason)?.effect === 'delay')
    ? 'Degraded: requests may be slow or time out'
    : 'Degraded: all requests are served, but fault tolerance is reduced'
}
