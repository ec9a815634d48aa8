/** Separates the causes among a cluster's problems from their consequences, and puts the causes first. */
import type { Problem } from '../state/problems/problem.ts'
import { REASONS, reasonOf } from '../state/problems/reasons.ts'

export const STARVATION: Outage = { told: REASONS.ProcessStarved.cause!.told! }

const SEVERITY = { down: 0, risk: 1, note: 2 }

/**
 * Returns the problems with the most severe cause first, each cause followed by its consequences. A cause takes the
 * level of its worst consequence, so the first problem is still the most severe one.
 */
export function withCauses(problems: Problem[]): Problem[] {
  const families: [cause: Problem, ...consequences: Problem[]][] = []
  // There can be a problem for each of many thousand partitions, so the possible causes are indexed.
  const candidates = new Map<string, { cause: Problem; family: (typeof families)[number] }[]>()
  for (const problem of problems.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const keys = new Set([problem.reason, `${problem.reason}${problem.partition ?? ''}`])
    const found = [...keys].flatMap(key => candidates.get(key)?.find(({ cause }) => reaches(cause, problem)) ?? [])
    let family = found.sort((a, b) => rankOf(a.cause) - rankOf(b.cause))[0]?.family
    if (family) {
      const [root] = family
      family.push({ ...problem, causedBy: root.reason })
      if (SEVERITY[problem.level] < SEVERITY[root.level]) root.level = problem.level
    } else {
      family = [{ ...problem }]
      families.push(family)
    }
    for (const reason of reasonOf(problem.reason)?.cause?.explains ?? []) {
      const key = reason + (problem.partition ?? '')
      if (!candidates.has(key)) candidates.set(key, [])
      candidates.get(key)!.push({ cause: problem, family })
    }
  }
  return families.sort(([a], [b]) => SEVERITY[a.level] - SEVERITY[b.level]).flat()
}

function rankOf({ reason }: Problem): number {
  return reasonOf(reason)?.cause?.rank ?? Number.MAX_SAFE_INTEGER
}

/** A cause that is limited to a table or to some processes explains nothing elsewhere. */
function reaches(cause: Problem, { reason, table, nodes = [] }: Problem): boolean {
  if (cause.table !== undefined && cause.table !== table) return false
  if (!cause.nodes) return true
  return reason === 'NoController' ? cause.nodes.length === 0 : cause.nodes.some(node => nodes.includes(node))
}

/** A reason why requests fail. Without `tables`, it concerns all of them. */
export type Outage = { told: string; tables?: string[] }

/** Returns what clients are told about the result of `withCauses`, the most severe cause first. */
export function outagesOf(problems: Problem[]): Outage[] {
  const causes = problems.filter(({ causedBy }) => !causedBy)
  return [...Map.groupBy(causes, ({ reason }) => reason)].flatMap(([reason, alike]) => {
    const told = reasonOf(reason)?.cause?.told
    if (told === undefined) return []
    // A starved process makes requests time out even while every partition has a leader.
    if (reason === 'ProcessStarved' || alike.some(({ table, nodes }) => !table && !nodes)) return [{ told }]
    const failing = problems.filter(each => each.level === 'down' && (each.causedBy ?? each.reason) === reason)
    return [{ told, tables: [...new Set(failing.flatMap(({ table }) => table ?? []))] }]
  })
}
