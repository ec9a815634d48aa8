/** Follows splits and merges. An item's changes stay in order if a partition is consumed only after its parents. */
import type { TableRecord } from '../../data/model/table.ts'

type History = Pick<TableRecord, 'retired'>

/** Tells whether the partition was split or merged. */
export function isRetired({ retired = [] }: History, partition: string): boolean {
  return retired.some(({ id }) => id === partition)
}

/** Returns the partitions that this one replaced. There are two after a merge. */
export function parentsOf({ retired = [] }: History, partition: string): string[] {
  return retired.filter(({ heirs }) => heirs.includes(partition)).map(({ id }) => id)
}

/** Returns the partitions and their descendants, each after all its parents. */
export function withDescendants(partitions: string[], heirsOf: (id: string) => string[] | undefined): Set<string> {
  const line: string[] = []
  const seen = new Set<string>()
  const visit = (id: string) => {
    if (seen.has(id)) return
    seen.add(id)
    for (const successor of heirsOf(id) ?? []) visit(successor)
    line.push(id)
  }
  for (const partition of partitions) visit(partition)
  return new Set(line.reverse())
}
