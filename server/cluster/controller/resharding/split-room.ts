/** Tells from the reports of all nodes whether they have the disk space and the CPU for splits and merges. */

import type { NodeRecord, PlacementRecord } from '../../state/records.ts'
import type { ReplicaReport, Reports } from '../../state/reports/replica-reports.ts'
import { isAllowedNode } from '../../state/tables/placement.ts'

/** A node has room for another leader while one of its request threads is less busy than this. */
const SPARE = 0.5

/**
 * Returns the free space that a replica needs. Clones share their files, but each rewrites its part before the last one
 * lets go of them.
 */
function neededBy({ bytes, lacksHardLinks }: ReplicaReport, clones: number): number {
  return Math.max(2, lacksHardLinks ? clones + 1 : 0) * bytes
}

export class SplitRoom {
  readonly #nodes: NodeRecord[]
  readonly #reports: Reports
  /** The bytes that the splits of this round will need, by node. */
  readonly #reserved = new Map<string, number>()

  constructor(nodes: NodeRecord[], reports: Reports) {
    this.#nodes = nodes
    this.#reports = reports
  }

  /** Reserves the space for splitting or merging the partitions. Returns the reason if a node lacks it. */
  reserve(partitions: string[], clones = 0): string | undefined {
    const needs = new Map<string, number>()
    for (const [node, reports] of this.#reports) {
      const own = partitions.flatMap(id => reports.get(id) ?? [])
      const room = own[0]?.room
      if (room === undefined) continue
      const needed = own.reduce((sum, report) => sum + neededBy(report, clones), this.#reserved.get(node) ?? 0)
      if (needed >= room) return `${node} has ${gigabytes(room)} of disk left, and needs ${gigabytes(needed)}`
      needs.set(node, needed)
    }
    for (const [node, needed] of needs) this.#reserved.set(node, needed)
    return undefined
  }

  /** Counts the nodes that could lead a part of the table, and are not busy. */
  spareNodes(desired: PlacementRecord): number {
    const isSpare = ({ node }: NodeRecord) => {
      const reports = this.#reports.get(node)
      return reports && (reports.size === 0 || reports.values().some(({ busy = 1 }) => busy < SPARE))
    }
    return this.#nodes.filter(node => isAllowedNode(node, desired) && isSpare(node)).length
  }
}

function gigabytes(bytes: number): string {
  return `${(bytes / 1e9).toFixed(1)} GB`
}
