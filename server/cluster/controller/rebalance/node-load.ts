/** Counts the replicas per node as they will be when the moves in progress are complete. */
import type { PartitionRecord } from '../../state/records.ts'
import type { PartitionState } from './cluster-view.ts'

/** Returns the nodes that will hold the partition. */
function futureOf({ replicas, move }: PartitionRecord): string[] {
  const staying = replicas.filter(node => node !== move?.leaving)
  return move?.joining === undefined ? staying : [...staying, move.joining]
}

export class Loads {
  readonly #held = new Map<string, number>()
  /** The replica counts by node and table. */
  readonly #ofTable = new Map<string, number>()
  /** The number of replicas that each node is copying. */
  readonly #joining = new Map<string, number>()

  constructor(partitions: Iterable<PartitionState>) {
    for (const { record } of partitions) this.#count(record, 1)
  }

  held(node: string): number {
    return this.#held.get(node) ?? 0
  }

  joining(node: string): number {
    return this.#joining.get(node) ?? 0
  }

  ofTable(node: string, table: string): number {
    return this.#ofTable.get(`${node} ${table}`) ?? 0
  }

  /** Updates the counts for a planned change. */
  replace(before: PartitionRecord, after: PartitionRecord): void {
    this.#count(before, -1)
    this.#count(after, 1)
  }

  #count(record: PartitionRecord, by: number): void {
    const add = (map: Map<string, number>, key: string) => map.set(key, (map.get(key) ?? 0) + by)
    for (const node of futureOf(record)) {
      add(this.#held, node)
      add(this.#ofTable, `${node} ${record.tableId}`)
    }
    if (record.move?.joining !== undefined) add(this.#joining, record.move.joining)
  }
}
