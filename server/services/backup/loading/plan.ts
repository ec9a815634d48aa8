/** Chooses the partitions and the nodes of a table whose stores are built, and checks their space. */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import type { Part, PartOrder } from '../../../cluster/jobs/parallel/records.ts'
import type { NodeSpace } from '../../../cluster/state/detached-stores.ts'
import { listParallelJobs } from '../../../cluster/state/parallel-jobs.ts'
import { listNodes } from '../../../cluster/state/records.ts'
import { isAllowedNode } from '../../../cluster/state/tables/placement.ts'
import { partitionIds, splitBytesOn } from '../../../cluster/state/tables/table-partitions.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import type { DepsWith } from '../deps.ts'
import type { Sizes } from './sizes.ts'

/** `row` counts the rows of the batch from 0. */
export type OnRefusal = (row: number, error: Error) => void

/** Where a part puts its rows: into detached stores, or through the leaders. Each call must be awaited before the next. */
export type RowSink = {
  /** Only a leader refuses single rows. Without `onRefusal`, that is an error. */
  add(batch: Uint8Array, onRefusal?: OnRefusal): Promise<void>
  /** Resolves when a checkpoint may cover the rows so far. */
  sync(): Promise<void>
}

/** Where the items come from. `step` selects the work of its parts, which get `input` with the plan. */
export type LoadSource<Input, State> = {
  step: string
  /** The stored size of the source. */
  bytes: number
  estimate(): Promise<Sizes>
  /** `senders` tells which parts may have rows for each partition. Without it, all parts may. */
  divide(partitions: PartitionSlice[]): { input: Input; weights: number[]; senders?: PartOrder }
  /** Does the work of a part inline. */
  send(part: Part<LoadPlan<Input>, State>, rows: RowSink): Promise<State>
}

export type LoadPlan<Input = unknown> = {
  /** The table with the partitions that it will have. */
  table: TableRecord
  /** The nodes of each partition. The first one builds its store. */
  replicas: Record<string, string[]>
  input: Input
}

export type PlanDeps = DepsWith<'leaders' | 'random' | 'parallelism'>

/** `needs` are the bytes that each node gets. `lacksSpace` names a node that has too little. */
export type Layout = Omit<LoadPlan, 'input'> & { needs: Record<string, number>; lacksSpace?: string }

/** A table is spread over the nodes once each of them gets this much. */
const SPREAD_BYTES = 256 * 1024 ** 2
/** All stores are built at once. A larger table begins with larger ones, which then split. */
const MAX_PARTITIONS = 2048
/** A node must have this much more room than the estimate, which comes from a sample. */
const MARGIN = 1.1
const NODES_AT_ONCE = 16

/** Returns undefined if a node of the table's pool keeps no files. Errors: NotLeading; MetadataUnavailable. */
export async function spacesFor(table: TableRecord, deps: PlanDeps): Promise<Map<string, NodeSpace> | undefined> {
  const { metadata, leaders, parallelism } = deps
  if (!leaders.detachedOn) return undefined
  const desired = await parallelism.placement.desired(qualifiedName(table))
  const nodes = (await listNodes(metadata)).filter(node => isAllowedNode(node, desired))
  if (nodes.length === 0) throw new NotLeading(`no storage node of the pool ${desired.pool} is running`)
  const spaces = new Map<string, NodeSpace>()
  await forEachAtOnce(nodes, NODES_AT_ONCE, async ({ node }) => {
    const { space } = await leaders.detachedOn!(node).measure({})
    if (space) spaces.set(node, space)
  })
  return spaces.size === nodes.length ? spaces : undefined
}

/** Each partition begins at half the size at which it would split. Errors: MetadataUnavailable. */
export async function layOut(
  current: TableRecord,
  sizes: Sizes,
  spaces: Map<string, NodeSpace>,
  { metadata, random, parallelism: { placement, splitBytes } }: PlanDeps,
): Promise<Layout> {
  const desired = await placement.desired(qualifiedName(current))
  const nodes = (await placement.countNodes?.(desired)) ?? 1
  const smallest = Math.min(...Array.from(spaces.values(), ({ volumeBytes }) => volumeBytes))
  const partitionBytes = Math.min(splitBytes, splitBytesOn(smallest)) / 2
  const bytesOf = new Map<string, number>()
  const divided = ({ id, partitions }: Pick<TableRecord, 'id' | 'partitions'>, most: number) => {
    const bytes = sizes[id] ?? 0
    const wanted = Math.max(Math.ceil(bytes / partitionBytes), Math.min(nodes, Math.floor(bytes / SPREAD_BYTES)))
    const slices = subdivide(partitions, Math.min(wanted, most), () => random.uuid())
    for (const slice of slices) bytesOf.set(slice.id, (bytes * (slice.to - slice.from)) / 2 ** 32)
    return slices
  }
  const partitions = divided(current, MAX_PARTITIONS)
  const perIndex = Math.floor(MAX_PARTITIONS / current.globalIndexes.length)
  const globalIndexes = current.globalIndexes.map(index => ({ ...index, partitions: divided(index, perIndex) }))
  const table = { ...current, partitions, globalIndexes }

  const ids = partitionIds(table)
  const others = await listParallelJobs(metadata)
  const roomOf = (node: string) => {
    const promised = others.reduce((sum, { needs, progress }) => sum + (needs?.[node] ?? 0) * (1 - progress), 0)
    return Math.max(0, (spaces.get(node)?.room ?? 0) - promised)
  }
  const rooms = new Map(Array.from(spaces.keys(), node => [node, roomOf(node)]))
  const places = await placement.place(ids.length, desired, [], {
    bytes: ids.map(id => MARGIN * bytesOf.get(id)!),
    rooms,
  })
  const needs: Record<string, number> = {}
  for (const [at, id] of ids.entries())
    for (const node of places[at]!) needs[node] = (needs[node] ?? 0) + Math.ceil(bytesOf.get(id)!)
  const [lacksSpace] = Object.entries(needs).flatMap(([node, bytes]) => {
    const room = roomOf(node)
    return MARGIN * bytes > room
      ? `${node} has ${gigabytes(room)} of disk left, and needs ${gigabytes(MARGIN * bytes)}`
      : []
  })
  return { table, replicas: Object.fromEntries(ids.map((id, at) => [id, places[at]!])), needs, lacksSpace }
}

/** Keeps the bounds of the slices, and divides them evenly into new ones of at most the `count`th part of all hashes. */
export function subdivide(slices: PartitionSlice[], count: number, uuid: () => string): PartitionSlice[] {
  return slices.flatMap(({ from, to }) => {
    // Slices of equal width differ by one hash.
    const parts = Math.max(1, Math.ceil((count * (to - from - 1)) / 2 ** 32))
    const bound = (at: number) => from + Math.floor(((to - from) * at) / parts)
    return Array.from({ length: parts }, (_, at) => ({ id: uuid(), from: bound(at), to: bound(at + 1) }))
  })
}

function gigabytes(bytes: number): string {
  return `${(bytes / 1e9).toFixed(1)} GB`
}
