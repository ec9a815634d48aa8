/**
 * Checks linearizability with the algorithm of Wing and Gong and Lowe's improvements: just-in-time linearization and
 * memoization of failed states. An operation of unknown outcome may take effect at any time after its call, or never.
 * Linearizability is local, so each key is checked separately.
 */
import type { Operation, Value } from './history.ts'
import { agrees, step } from './model.ts'

export type Verdict =
  | { valid: true }
  /** `operation` is the first that cannot be linearized in the longest attempt. */
  | { valid: false; key: string; operation: Operation }

export function check(operations: Operation[]): Verdict {
  for (const [key, list] of Map.groupBy(operations, ({ key }) => key)) {
    const operation = checkItem(list)
    if (operation) return { valid: false, key, operation }
  }
  return { valid: true }
}

type Event = { time: number; returns: boolean; operation: number }

/** A linearization of the operations that have returned so far. */
type Explanation = {
  state: Value
  /** Operations that have taken effect and will return. */
  early: number[]
  /** The operations of unknown outcome that have taken effect. */
  unknown: number[]
}

/** An event and the untried linearizations up to it. */
type Frame = { event: number; ways: Iterator<Explanation> }

/** Returns the operation that cannot be linearized, if there is one. */
function checkItem(operations: Operation[]): Operation | undefined {
  const events = eventsOf(operations)
  const pendings = pendingAt(operations, events)
  const failed = new Failed()
  let furthest = 0
  const start: Explanation = { state: undefined, early: [], unknown: [] }
  const frames: Frame[] = [{ event: -1, ways: [start].values() }]
  while (frames.length > 0) {
    const frame = frames.at(-1)!
    const { value: way, done } = frame.ways.next()
    if (done) {
      frames.pop()
      continue
    }
    const event = frame.event + 1
    if (event === events.length) return undefined
    if (failed.add(event, way)) continue
    furthest = Math.max(furthest, event)
    frames.push({ event, ways: explain(operations, pendings[event]!, events[event]!.operation, way) })
  }
  return operations[events[furthest]!.operation]
}

/** Orders the returns. At the same instant, calls come first. */
function eventsOf(operations: Operation[]): Event[] {
  const events: Event[] = []
  for (const [operation, { returned }] of operations.entries())
    if (returned !== undefined) events.push({ time: returned, returns: true, operation })
  return events.sort((a, b) => a.time - b.time)
}

/** Returns the operations in progress at each event. */
function pendingAt(operations: Operation[], events: Event[]): number[][] {
  const calls = operations.map((_, i) => i).sort((a, b) => operations[a]!.called - operations[b]!.called)
  const pending = new Set<number>()
  let called = 0
  return events.map(({ time, operation }) => {
    for (; called < calls.length && operations[calls[called]!]!.called <= time; called++) pending.add(calls[called]!)
    const now = [...pending]
    pending.delete(operation)
    return now
  })
}

/** Yields the ways to linearize `returning`, starting with those that need the fewest other operations. */
function* explain(
  operations: Operation[],
  pending: number[],
  returning: number,
  from: Explanation,
): Generator<Explanation> {
  if (from.early.includes(returning)) {
    yield { ...from, early: from.early.filter(operation => operation !== returning) }
    return
  }
  const seen = new Failed()
  const kinds = new Map(pending.map(operation => [operation, kindOf(operations[operation]!)]))
  const reads = pending.filter(operation => operation !== returning && isRead(operations[operation]!))
  for (let level = [withReads(operations, reads, from)]; level.length > 0; ) {
    const next: Explanation[] = []
    for (const way of level) {
      const last = effect(operations, returning, way)
      if (last) yield { ...way, state: last.state }
      const tried = new Set<unknown>()
      for (const operation of pending) {
        if (operation === returning || way.early.includes(operation) || way.unknown.includes(operation)) continue
        const kind = kinds.get(operation)
        if (tried.has(kind)) continue
        tried.add(kind)
        const taken = effect(operations, operation, way)
        const after = taken && withReads(operations, reads, taken)
        if (after && !seen.add(0, after)) next.push(after)
      }
    }
    level = next
  }
}

/** Whether an operation is known to have changed nothing. */
function isRead({ op, result }: Operation): boolean {
  return result !== undefined && (op.kind === 'get' || result.kind === 'refused')
}

/**
 * Linearizes all reads that agree with the state. They change nothing, so delaying one cannot help any other operation.
 * Without this, the search would try every subset of the reads that have waited for the end of an outage.
 */
function withReads(operations: Operation[], reads: number[], from: Explanation): Explanation {
  const open = reads.filter(read => !from.early.includes(read))
  return open.reduce((way, read) => effect(operations, read, way) ?? way, from)
}

/** Groups equal operations of unknown outcome. The earliest can stand in for any of them. */
function kindOf(operation: Operation): unknown {
  return operation.returned === undefined ? JSON.stringify(operation.op) : operation
}

/** Applies an operation, or returns undefined if that contradicts its result. */
function effect(operations: Operation[], operation: number, way: Explanation): Explanation | undefined {
  const { op, result, returned } = operations[operation]!
  const taken = step(way.state, op)
  if (!taken || !agrees(result, taken.result)) return undefined
  const { state } = taken
  if (returned !== undefined) return { ...way, state, early: [...way.early, operation].sort((a, b) => a - b) }
  // Without an effect, it may as well never happen.
  if (state === way.state) return undefined
  return { ...way, state, unknown: [...way.unknown, operation].sort((a, b) => a - b) }
}

/** Remembers failed states. A state that has used more operations of unknown outcome cannot do better. */
class Failed {
  readonly #tried = new Map<string, number[][]>()

  /** Returns whether this state or a better one has failed before. */
  add(event: number, { state, early, unknown }: Explanation): boolean {
    const name = `${event} ${typeof state} ${state} ${early}`
    const tried = this.#tried.get(name)
    if (!tried) this.#tried.set(name, [unknown])
    else if (tried.some(other => other.every(operation => unknown.includes(operation)))) return true
    else tried.push(unknown)
    return false
  }
}
