/** Chooses among the due splits and merges of a table or index what can begin now, and says why the rest cannot. */
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { roomForIndexes } from '../../state/tables/table-partitions.ts'
import type { Obstacle } from './blocked-splits.ts'
import type { Cuts } from './resharding.ts'
import type { Sample } from './samples.ts'
import type { Split } from './split-policy.ts'
import type { SplitRoom } from './split-room.ts'

/** One commit creates the children of at most this many parents. */
const MAX_PARENTS = 8
/** A fork may take this long, and as long again as it takes to copy its stores slowly. */
const FORK_MS = 60_000
const COPIED_BYTES_PER_MS = 20_000

const OBSTACLES = {
  oneKey: {
    why: 'its items or requests belong to one partition key',
    doing: 'spread them over more partition keys; one key cannot be split',
  },
  noSpareNode: { why: 'its leader is saturated, and no other node has room', doing: 'add storage nodes to its pool' },
} satisfies Record<string, Obstacle>

/** `index` is the ID of the global index whose partitions are split, or undefined for the table's own. */
export type Due = { table: TableRecord; index: string | undefined; splits: Split[] }

/** Several partitions split at once if they can fork. */
export function chooseSplits(
  { table, index, splits }: Due,
  samples: ReadonlyMap<string, Sample>,
  room: SplitRoom,
): { cuts?: Cuts; obstacle?: Obstacle } {
  const canFork = ({ id }: PartitionSlice) => samples.get(id)!.canFork
  const chosen: Split[] = []
  let routes = index === undefined ? Number.POSITIVE_INFINITY : roomForIndexes(table)

  function obstacleTo({ slice, cuts, lacksNode }: Split): Obstacle | undefined {
    if (cuts.length === 0) return lacksNode ? OBSTACLES.noSpareNode : OBSTACLES.oneKey
    const why = room.reserve([slice.id], canFork(slice) ? cuts.length + 1 : 0)
    return why === undefined ? undefined : { reason: 'DiskAlmostFull', why, doing: 'enlarge the disk or add nodes' }
  }

  let obstacle: Obstacle | undefined
  for (const split of splits) {
    const [first] = chosen
    if (first && !(canFork(first.slice) && canFork(split.slice) && chosen.length < MAX_PARENTS)) continue
    // This split only has to wait for its turn.
    if (split.cuts.length > routes) continue
    const found = obstacleTo(split)
    obstacle ??= found
    if (found) continue
    chosen.push(split)
    routes -= split.cuts.length
  }
  if (chosen.length === 0) return { obstacle }
  const parents = chosen.map(({ slice }) => slice)
  const bytes = chosen.reduce((sum, { slice, cuts }) => sum + samples.get(slice.id)!.storedBytes * (cuts.length + 1), 0)
  const forkMs = canFork(parents[0]!) ? FORK_MS + Math.ceil(bytes / COPIED_BYTES_PER_MS) : undefined
  return { cuts: { parents, cuts: chosen.flatMap(({ cuts }) => cuts), index, forkMs }, obstacle }
}

export function isBuilding({ globalIndexes }: TableRecord): boolean {
  return globalIndexes.some(({ status }) => status === 'CREATING')
}
