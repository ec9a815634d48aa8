import type { Change, Row } from '../engines/engine.ts'

/** Yields `rows` as `changes` leave them. Both are in the same order. A row is read only when it is needed. */
export function* merge(rows: Iterable<Row>, changes: Iterator<Change>, reverse: boolean): Generator<Row> {
  let change = changes.next().value as Change | undefined
  for (const row of rows) {
    let isReplaced = false
    while (change && (reverse ? change[0] >= row[0] : change[0] <= row[0])) {
      isReplaced = change[0] === row[0]
      if (change[1]) yield change as Row
      change = changes.next().value
    }
    if (!isReplaced) yield row
  }
  for (; change; change = changes.next().value) if (change[1]) yield change as Row
}
