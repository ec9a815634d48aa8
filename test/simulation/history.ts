/** Records the clients' requests and results. Times are positions in the global order of events. */
import { type Operation, Recorder } from '../linearizability/history.ts'

/** An operation that appends to lists, reads them, or both. */
export type ListEvent = {
  id: string | undefined
  keys: string[]
  called: number
  /** Undefined if the outcome is not known. */
  returned: number | undefined
  outcome: 'done' | 'refused' | 'unknown'
  /** The observed content of each list, including this operation's append. */
  seen: Map<string, string[]>
}

export type Expiring = { key: string; put: 'done' | 'unknown' | 'refused'; expires: number }

export class History {
  #moment = 0
  readonly items: Recorder = new Recorder(() => this.moment())
  readonly lists: ListEvent[] = []
  readonly expiring = new Map<string, Expiring>()
  /** The tables that are created and deleted during the run. `exists` is undefined while that is unknown. */
  readonly sides = new Map<string, { underWay: number; begun: number; exists: boolean | undefined }>()
  /** The responses that no client should ever get. */
  readonly complaints: string[] = []
  /** The counts by operation and outcome. */
  readonly counts = new Map<string, number>()
  /** The moment at which all nodes crashed without their logs, which may lose writes. */
  crashedAt: number | undefined

  moment(): number {
    return ++this.#moment
  }

  /** Records the start of a table's creation or deletion. The returned function records the outcome. */
  begin(name: string): (kind: 'answer' | 'refused' | 'unknown', makes: boolean) => void {
    const side = this.sides.get(name) ?? { underWay: 0, begun: 0, exists: false }
    this.sides.set(name, side)
    side.underWay += 1
    const number = ++side.begun
    const before = side.underWay === 1 ? side.exists : undefined
    side.exists = undefined
    return (kind, makes) => {
      // It may yet happen.
      if (kind === 'unknown') return
      side.underWay -= 1
      if (side.begun === number && side.underWay === 0) side.exists = kind === 'answer' ? makes : before
    }
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  get operations(): Operation[] {
    return this.items.operations
  }
}
