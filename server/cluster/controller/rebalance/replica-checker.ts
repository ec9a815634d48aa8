/** Pure checks for missing, surplus and misplaced replicas. */
import type { Move } from '../../state/records.ts'
import { mayStay } from './candidates.ts'
import type { PartitionState } from './cluster-view.ts'
import { canDrop } from './pending-moves.ts'
import { bestTarget, mostDispensable, type Places } from './places.ts'

/** A move that has not started yet. */
export type PlannedMove = Pick<Move, 'joining' | 'leaving' | 'why'>

/** The checks, most urgent first. Each returns the move that fixes its problem, if one is possible now. */
export const REPLICA_CHECKS: ((partition: PartitionState, places: Places) => PlannedMove | undefined)[] = [
  (partition, places) => leave(partition, places, 'repair', node => places.nodes.get(node)?.lost === true),
  (partition, places) => leave(partition, places, 'drain', node => places.nodes.get(node)?.draining === true),
  missing,
  (partition, places) => leave(partition, places, 'placement', node => !mayStay(places.nodes.get(node), partition)),
  needless,
]

/** Tells whether no check applies. */
export function isPlaced(partition: PartitionState, { nodes }: Places): boolean {
  const { record, desired } = partition
  return (
    record.replicas.length === desired.replicas && record.replicas.every(node => mayStay(nodes.get(node), partition))
  )
}

/** Replaces a replica on an unsuitable node, or only removes it if there are enough others. */
function leave(
  partition: PartitionState,
  places: Places,
  why: Move['why'],
  isWrong: (node: string) => boolean,
): PlannedMove | undefined {
  const { record, desired } = partition
  const leaving = record.replicas.find(isWrong)
  if (leaving === undefined) return undefined
  const isSpare = record.replicas.length > desired.replicas
  if (isSpare && canDrop(partition, leaving)) return dropping(leaving, why, places)
  const good = record.replicas.filter(node => mayStay(places.nodes.get(node), partition))
  if (isSpare && good.length >= desired.replicas) return undefined
  const joining = bestTarget(partition, leaving, places, 'needed')
  return joining === undefined ? undefined : { joining, leaving, why }
}

function missing(partition: PartitionState, places: Places): PlannedMove | undefined {
  if (partition.record.replicas.length >= partition.desired.replicas) return undefined
  const joining = bestTarget(partition, undefined, places, 'needed')
  return joining === undefined ? undefined : { joining, why: 'replicas' }
}

function needless(partition: PartitionState, places: Places): PlannedMove | undefined {
  const { replicas } = partition.record
  if (replicas.length <= partition.desired.replicas) return undefined
  const spare = replicas.filter(node => canDrop(partition, node))
  const leaving = mostDispensable(spare, partition, places)
  return leaving === undefined ? undefined : dropping(leaving, 'replicas', places)
}

function dropping(leaving: string, why: Move['why'], { loads, movesPerNode }: Places): PlannedMove | undefined {
  return loads.of(leaving).leaving < movesPerNode ? { leaving, why } : undefined
}
