/**
 * Reads the objects of a partition from its frozen copies. The hashes are divided into *stripes* of about one object,
 * and the copies take turns with them, so two nodes work at once.
 */
import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { OBJECT_BYTES, type RowObject } from '../../../engine/detached/frozen.ts'
import type { PageBounds } from '../../../engine/detached/pages.ts'
import type { Position } from '../../../ports/log/log.ts'
import type { DepsWith } from '../deps.ts'
import { whileUnreachable } from '../parallel/parallelism.ts'

/**
 * `from` and `to` are the partition's hashes, which are read in one stripe by default. Any mixture of the nodes' copies
 * lies between `start` and `scanned`.
 */
export type FrozenPart = {
  partition: string
  start: Position
  scanned: Position
  from: number
  to: number
  nodes: string[]
  stripes?: number
}

export type FrozenPlan = { tableId: string; prefix: string; parts: FrozenPart[] }

type ReadingPart = Omit<Part<FrozenPlan, never>, 'state' | 'save'>

/** With fewer stripes, starting a second node's thread would delay requests more than it shortens the snapshot. */
const MIN_STRIPES = 64

/** The JSON of items is longer than their size, and stripes differ. Most of them should still fit into one object. */
export function stripesFor(itemBytes: number, objectBytes = OBJECT_BYTES): number {
  const stripes = Math.ceil(itemBytes / (0.75 * objectBytes))
  return stripes < MIN_STRIPES ? 1 : stripes
}

/**
 * Returns a function that reads the object after a cursor. It also begins to read the first object of the next stripe,
 * which is used only if an object ends exactly there. Rows are thus neither skipped nor repeated, wherever a node ends
 * its objects. Errors: WorkLost if no node has its copy any more; Aborted.
 */
export function frozenReader(part: ReadingPart, deps: DepsWith<'leaders'>) {
  const { from, to, nodes, stripes = 1 } = part.plan.parts[part.number]!
  const width = Math.ceil((to - from) / stripes)
  const readers = [nodes, nodes.toReversed()].map(order => readerOf(part, deps, order))
  const stripeOf = (after?: string) => (after ? Math.floor((hashOf(after) - from) / width) : 0)
  function endOf(after: string | undefined): string | undefined {
    const hash = from + (stripeOf(after) + 1) * width
    // A cursor of 0xffffffff would lie beyond the last row.
    return hash < to - 1 ? cursorAt(hash) : undefined
  }
  const read = (after?: string) => readers[stripeOf(after) % 2]!({ after, before: endOf(after) })
  let ahead: { after: string; object: Promise<RowObject> } | undefined

  return (after: string | undefined): Promise<RowObject> => {
    const object = ahead && ahead.after === after ? ahead.object : read(after)
    const end = endOf(after)
    if (end !== undefined && end !== ahead?.after) {
      ahead = { after: end, object: read(end) }
      // The error is thrown if the object is needed.
      ahead.object.catch(() => {})
    }
    return object
  }
}

/** Returns a function that reads an object from the first node that answers. That node is then asked first. */
function readerOf({ attempt, plan, number, signal }: ReadingPart, deps: DepsWith<'leaders'>, nodes: string[]) {
  const { partition, start, scanned } = plan.parts[number]!
  async function fromAny(bounds: PageBounds): Promise<RowObject> {
    const failures: Error[] = []
    for (const node of nodes) {
      try {
        const request = { attempt, partition, tableId: plan.tableId, start, scanned, ...bounds }
        const object = await deps.leaders.detachedOn!(node).readObject(request)
        nodes = [node, ...nodes.filter(other => other !== node)]
        return object
      } catch (error) {
        failures.push(error as Error)
      }
    }
    throw failures.find(error => !(error instanceof WorkLost)) ?? failures[0]
  }
  return (bounds: PageBounds) => whileUnreachable(deps.clock, signal, () => fromAny(bounds))
}

function hashOf(cursor: string): number {
  return Buffer.from(cursor, 'base64').readUInt32BE(0)
}

/** Every key is longer than its hash, so this cursor lies before all rows with the hash. */
function cursorAt(hash: number): string {
  const key = Buffer.alloc(4)
  key.writeUInt32BE(hash)
  return key.toString('base64')
}
