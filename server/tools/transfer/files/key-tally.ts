/**
 * Finds out how many items a load leaves in a table, and which of its items contradict earlier ones or the table. That
 * often means that the key or the table is the wrong one. The keys go to a temporary SQLite database, which moves to an
 * unnamed file when it outgrows its cache, so memory does not grow with the input. They are only appended, and are
 * sorted once at the end.
 */
import { hash } from 'node:crypto'
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { FatalError } from '../../../base/fatal-error.ts'
import type { KeySchemaElement } from '../../../data/model/table.ts'
import { digestOf } from '../digest.ts'
import { keyOf, keyText } from '../item-key.ts'
import { formatCount } from '../progress.ts'
import type { Placed, Stored } from './existing-items.ts'
import type { Part } from './source.ts'

/** The numbers of keys whose last entry is a put, and a deletion. */
export type Counts = { puts: number; deletes: number }

/** `conflicts` say which items are lost if the load overwrites. `warnings` are harmless, or were asked for. */
type Result = Counts & { warnings: string[]; conflicts: string[] }

/** `differing` is the key as JSON, if the table has a different item with it. */
type Write = [
  key: string,
  position: number,
  part: number,
  line: number,
  isDelete: number,
  digest: string | null,
  differing: string | null,
]

/** The number of cases of one kind, and the one that comes first in the files. */
type Cases = { count: number; first?: Write; earlier?: Write }

/** Other keys are hashed, because they are long or might not survive as UTF-8. */
const SHORT_KEY = /^[ -~]{0,64}$/
const SHOWN_KEY_LENGTH = 300
/** This many characters of base64 have 132 bits. */
const DIGEST_LENGTH = 22

export class KeyTally {
  readonly #schema: KeySchemaElement[]
  readonly #parts: Part[]
  readonly #overwrites: boolean
  readonly #entries: Counts = { puts: 0, deletes: 0 }
  #database: DatabaseSync | undefined
  #insert: StatementSync | undefined
  #failure: Error | undefined

  /** Without `mayCollide`, the entries are only counted. */
  constructor(schema: KeySchemaElement[], parts: Part[], options: { mayCollide: boolean; overwrite?: boolean }) {
    this.#schema = schema
    this.#parts = parts
    this.#overwrites = options.overwrite ?? false
    if (!options.mayCollide) return
    this.#database = new DatabaseSync('')
    this.#database.exec(
      'PRAGMA journal_mode = OFF; CREATE TABLE writes (key, part, line, isDelete, digest, differing); BEGIN',
    )
    this.#insert = this.#database.prepare('INSERT INTO writes VALUES (?, ?, ?, ?, ?, ?)')
  }

  /** Errors: FatalError. */
  add({ entry: { item, line, isDelete }, part }: Placed, stored: Stored): void {
    this.#entries[isDelete ? 'deletes' : 'puts'] += 1
    if (!this.#database) return
    const text = keyText(this.#schema, item)
    const key = SHORT_KEY.test(text) ? text : `#${hash('sha256', Buffer.from(text, 'utf16le'), 'base64')}`
    const digest = this.#overwrites || isDelete ? null : digestOf(item, undefined, 0).slice(0, DIGEST_LENGTH)
    const differing =
      stored === 'different' ? JSON.stringify(keyOf(this.#schema, item)).slice(0, SHOWN_KEY_LENGTH) : null
    try {
      this.#insert!.run(key, part, line, isDelete ? 1 : 0, digest, differing)
    } catch (error) {
      this.#giveUp(error)
    }
  }

  /** Errors: FatalError. */
  result(): Result {
    try {
      if (this.#database) return this.#compared(this.#database)
    } catch (error) {
      this.#giveUp(error)
    }
    const cause = this.#failure?.message
    const warnings = cause ? [`Repeated keys are counted each time, because a temporary file failed: ${cause}.`] : []
    return { ...this.#entries, warnings, conflicts: [] }
  }

  close(): void {
    this.#database?.close()
    this.#database = undefined
  }

  /** A full disk must not end a load that needs the keys only for its counts. */
  #giveUp(cause: unknown): void {
    this.#failure = cause as Error
    this.close()
    if (this.#overwrites) return
    const problem = `The keys cannot be compared, because a temporary file failed: ${this.#failure.message}.`
    throw new FatalError(`${problem} Set TMPDIR to a folder with more space.`, { cause })
  }

  #compared(database: DatabaseSync): Result {
    const counts = { ...this.#entries }
    const sorted = database.prepare(
      'SELECT key, rowid, part, line, isDelete, digest, differing FROM writes ORDER BY key, rowid',
    )
    sorted.setReturnArrays(true)
    const [repeats, contradictions, existing]: [Cases, Cases, Cases] = [{ count: 0 }, { count: 0 }, { count: 0 }]
    let previous: Write | undefined
    // The table's item is no obstacle if the load also deletes or changes it, as an incremental export does.
    let obstacle: Write | undefined
    let isSettled = false
    for (const write of sorted.iterate() as Iterable<unknown> as Iterable<Write>) {
      const [key, , part, , isDelete, digest, differing] = write
      const isChange = Boolean(isDelete || this.#parts[part]!.isIncremental)
      if (previous?.[0] === key) {
        const [, , , , wasDelete, earlierDigest] = previous
        counts[wasDelete ? 'deletes' : 'puts'] -= 1
        if (!wasDelete && !isChange) addCase(digest === earlierDigest ? repeats : contradictions, write, previous)
        isSettled ||= isChange
      } else {
        if (obstacle && !isSettled) addCase(existing, obstacle)
        obstacle = differing === null ? undefined : write
        isSettled = isChange
      }
      previous = write
    }
    if (obstacle && !isSettled) addCase(existing, obstacle)
    return { ...counts, ...this.#sentences(repeats, contradictions, existing) }
  }

  #sentences(repeats: Cases, contradictions: Cases, existing: Cases): Omit<Result, keyof Counts> {
    const [warnings, conflicts]: [string[], string[]] = [[], []]
    const example = ({ first, earlier }: Cases) =>
      `First, ${this.#place(first!)} has the key of ${this.#place(earlier!, first)}.`
    if (repeats.count > 0)
      warnings.push(
        `A key is repeated ${formatCount(repeats.count, 'time')}, and the last item with it is kept. ${example(repeats)}`,
      )
    if (contradictions.count > 0)
      conflicts.push(
        `A key is repeated ${formatCount(contradictions.count, 'time')} with a different item. ${example(contradictions)} ` +
          'Use a key that tells the items apart, or keep the last one with --overwrite.',
      )
    if (existing.first) {
      const items = formatCount(existing.count, 'existing item')
      const first = `First, ${this.#place(existing.first)} differs from the item ${existing.first[6]}.`
      if (this.#overwrites) warnings.push(`The load would replace ${items}. ${first}`)
      else
        conflicts.push(
          `The load does not replace ${items}. ${first} Choose another table with --table NAME, or replace whole ` +
            'items with --overwrite, which removes the attributes that the files lack.',
        )
    }
    return { warnings, conflicts }
  }

  /** The file is left out if it is that of `other`. */
  #place([, , part, line]: Write, other?: Write): string {
    const { path, unit = 'line' } = this.#parts[part]!
    return part === other?.[2] ? `${unit} ${line}` : `${unit} ${line} of ${path}`
  }
}

function addCase(cases: Cases, write: Write, earlier?: Write): void {
  cases.count += 1
  if (!cases.first || write[1] < cases.first[1]) Object.assign(cases, { first: write, earlier })
}
