/** Decides by majority which replicas are right. Pure. */

export type Majority =
  /** Fewer than two replicas answered. */
  | { kind: 'alone' }
  | { kind: 'same' }
  /** More than half of all replicas agree. */
  | { kind: 'decided'; right: string[]; wrong: string[] }
  /** There is no majority. `allAnswered` means that all replicas answered, so waiting would not help. */
  | { kind: 'undecided'; differing: string[]; allAnswered: boolean }

/** `digests` has the answers by node, and `replicas` lists all nodes. */
export function findMajority(digests: ReadonlyMap<string, string>, replicas: string[]): Majority {
  if (digests.size < 2) return { kind: 'alone' }
  const groups = [...Map.groupBy(digests.keys(), node => digests.get(node)).values()]
  if (groups.length === 1) return { kind: 'same' }
  const right = groups.find(({ length }) => length * 2 > replicas.length)
  if (right) return { kind: 'decided', right, wrong: [...digests.keys()].filter(node => !right.includes(node)) }
  return { kind: 'undecided', differing: [...digests.keys()], allAnswered: digests.size === replicas.length }
}
