/** Predicts from the clients' history which writes of an item can have won. It knows nothing of the protocol. */

/** The times are true times. A missing item has the value null. */
export type Write = {
  region: number
  key: string
  value: string | null
  expires?: boolean
  start: number
  /** It is infinite if the outcome is unknown. */
  end: number
  /** The write has taken effect between these readings of its region's clocks, and before the true time `by`. */
  earliest: number
  latest: number
  by: number
  /** The value that it replaced, if the answer has told. */
  replaced?: string | null
  /** It was acknowledged, and by a region that does not lose its last writes. */
  isCertain: boolean
}

/** Returns the values that an item may have in the end. `writes` are all writes of that item. */
export function possibleValues(writes: Write[]): Set<string | null> {
  const predecessors = new Map(writes.map(write => [write, writes.filter(other => mayReplace(write, other))]))
  // A write counts as later than the version that it replaces, whatever its own clock says.
  const latest = new Map(writes.map(write => [write, write.latest]))
  for (const _ of writes)
    for (const [write, before] of predecessors)
      latest.set(write, Math.max(latest.get(write)!, ...before.map(other => latest.get(other)!)))

  const beats = (a: Write, b: Write) =>
    a.earliest > latest.get(b)! + 1 ||
    (a.region === b.region && a.start > b.end) ||
    (typeof a.replaced === 'string' && predecessors.get(a)!.every(other => other === b))
  const certain = writes.filter(({ isCertain }) => isCertain)
  const unbeaten = writes.filter(write => !certain.some(other => other !== write && beats(other, write)))
  const values = new Set(unbeaten.map(({ value, expires }) => (expires ? null : value)))
  return certain.length > 0 ? values : values.add(null)
}

function mayReplace(write: Write, other: Write): boolean {
  if (other === write || other.start > write.by) return false
  const { replaced } = write
  return replaced === undefined || other.value === replaced || (replaced === null && other.expires === true)
}
