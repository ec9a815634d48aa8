/** The number of partitions that a table or index announces a need for. */
import type { TableRecord, WarmThroughput } from '../model/table.ts'

/** Every on-demand table has this warm throughput, so it announces nothing. */
export const INITIAL_WARM_THROUGHPUT: WarmThroughput = { read: 12_000, write: 4_000 }

/** The units per second that DynamoDB gives one partition. */
const PER_PARTITION = { read: 3000, write: 1000 }

export function partitionsFor({
  throughput,
  warmThroughput,
}: Pick<TableRecord, 'throughput' | 'warmThroughput'>): number {
  const needed = (access: 'read' | 'write') => {
    const warm = warmThroughput[access] === INITIAL_WARM_THROUGHPUT[access] ? 0 : warmThroughput[access]
    return Math.ceil(Math.max(throughput[access], warm) / PER_PARTITION[access])
  }
  return Math.max(1, needed('read'), needed('write'))
}
