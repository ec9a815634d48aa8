/** Divides a snapshot into the parts of a restore, so that parts which run at the same time build different stores. */
import type { PartOrder } from '../../../cluster/jobs/parallel/records.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'
import { ownerOf } from '../loading/row-sender.ts'
import { rowTotalsOf, sizeOf } from '../snapshots/manifest.ts'
import type { Moment } from '../snapshots/state.ts'

/** A range of the row objects of one part of the snapshot. */
export type Piece = { part: number; from: number; to: number }

/** This is 1 GiB of rows. */
const PIECE_OBJECTS = 256

/** Parts begin in their order, so each of the new partitions gets its first piece before any gets its second. */
export function piecesOf(
  { manifest, laterBytes = 0 }: Pick<Moment, 'manifest' | 'laterBytes'>,
  targets: PartitionSlice[],
): { piece: Piece; bytes: number }[] {
  const slices = new Map(manifest.table.partitions.map(slice => [slice.id, slice]))
  const turns = new Map<string, number>()
  const pieces = manifest.parts.flatMap((part, number) => {
    const { objects, bytes } = rowTotalsOf(part)
    const { from, to } = slices.get(part.partition)!
    const stores = Math.max(1, Math.round((targets.length * (to - from)) / 2 ** 32))
    // Each piece reads all entries of its part, and the entries of an archive can be as large as the rows.
    const most = Math.min(objects, Math.floor(bytes / (1 + sizeOf(part.log) + laterBytes)))
    const count = Math.max(1, Math.min(most, stores * Math.ceil(objects / stores / PIECE_OBJECTS)))
    const bound = (at: number) => Math.floor((objects * at) / count)
    return Array.from({ length: count }, (_, at) => {
      const target = ownerOf(targets, from + ((to - from) * (at + 0.5)) / count)
      const turn = turns.get(target) ?? 0
      turns.set(target, turn + 1)
      return { piece: { part: number, from: bound(at), to: bound(at + 1) }, bytes: Math.ceil(bytes / count), turn }
    })
  })
  return pieces.sort((a, b) => a.turn - b.turn)
}

/** If the rows keep their hashes, a target gets them only from the snapshot's parts that overlap it. */
export function sendersOf({ table, parts }: Moment['manifest'], pieces: Piece[], targets: PartitionSlice[]): PartOrder {
  const slices = new Map(table.partitions.map(slice => [slice.id, slice]))
  const sources = parts.map(({ partition }) => slices.get(partition)!)
  const after = targets.map(({ from, to }) =>
    [...sources.keys()].filter(part => sources[part]!.from < to && from < sources[part]!.to),
  )
  return { groups: pieces.map(({ part }) => part), after }
}
