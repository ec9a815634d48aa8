/**
 * Each commit adds a row with its number, and deletes that of the previous commit. The row tells which state the files
 * have. A second row shows that commits are missing in between, which a power cut can cause while RocksDB changes from
 * one write-ahead log to the next.
 */
import { randomUUID } from 'node:crypto'
import type { Change, Row, Span } from '../engine.ts'

export const MARKS: Span = { from: '\0', to: '\x01' }

/** `writer` differs between the processes that have written a database, and so between two copies of it. */
export type Mark = { commits: number; writer: string }

export const NO_COMMIT: Mark = { commits: 0, writer: '' }

const WRITER = randomUUID()

export function nextMark({ commits }: Mark): Mark {
  return { commits: commits + 1, writer: WRITER }
}

export function changesOf({ commits, writer }: Mark): Change[] {
  return [
    [keyOf(commits - 1), null],
    [keyOf(commits), Buffer.from(writer)],
  ]
}

/** Returns the marks in the rows of MARKS, the oldest first. */
export function marksIn(rows: Iterable<Row>): Mark[] {
  const marks = Array.from(rows, ([key, value]) => ({ commits: Number(key.slice(1)), writer: value.toString() }))
  return marks.length > 0 ? marks : [NO_COMMIT]
}

export function isSame(a: Mark, b: Mark): boolean {
  return a.commits === b.commits && a.writer === b.writer
}

function keyOf(commits: number): string {
  return MARKS.from + String(commits).padStart(16, '0')
}
