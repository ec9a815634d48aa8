/**
 * Finds out how many items a load leaves in a table, and which of its items replace earlier ones. That often means that
 * the key is the wrong one. The keys go to a temporary SQLite database, which moves to an unnamed file when it outgrows
 * its cache, so memory does not grow with the input. They are only appended, and are sorted once at the end.
 */
import { hash } from 'node:crypto'
import { DatabaseSync, type StatementSync } from 'node:sqlite'
import type { Entry } from '../../../data/item-files/options.ts'
import type { KeySchemaElement } from '../../../data/model/table.ts'
import { keyText } from '../item-key.ts'
import { formatCount } from '../progress.ts'
import type { Part } from './source.ts'

/** The numbers of keys whose last entry is a put, and a deletion. */
export type Counts = { puts: number; deletes: number }

type Write = [key: string, position: number, part: number, line: number, isDelete: number]

/** Other keys are hashed, because they are long or might not survive as UTF-8. */
const SHORT_KEY = /^[ -~]{0,64}$/

export class KeyTally {
  readonly #schema: KeySchemaElement[]
  readonly #parts: Part[]
  readonly #entries: Counts = { puts: 0, deletes: 0 }
  #database: DatabaseSync | undefined
  #insert: StatementSync | undefined
  #failure: Error | undefined

  /** Without `mayRepeat`, the entries are only counted. */
  constructor(schema: KeySchemaElement[], parts: Part[], mayRepeat: boolean) {
    this.#schema = schema
    this.#parts = parts
    if (!mayRepeat) return
    this.#database = new DatabaseSync('')
    this.#database.exec('PRAGMA journal_mode = OFF; CREATE TABLE writes (key, part, line, isDelete); BEGIN')
    this.#insert = this.#database.prepare('INSERT INTO writes VALUES (?, ?, ?, ?)')
  }

  /** `part` is an index into the parts. */
  add({ item, line, isDelete }: Entry, part: number): void {
    this.#entries[isDelete ? 'deletes' : 'puts'] += 1
    if (!this.#database) return
    const text = keyText(this.#schema, item)
    const key = SHORT_KEY.test(text) ? text : `#${hash('sha256', Buffer.from(text, 'utf16le'), 'base64')}`
    try {
      this.#insert!.run(key, part, line, isDelete ? 1 : 0)
    } catch (error) {
      this.#giveUp(error)
    }
  }

  result(): Counts & { warning?: string } {
    try {
      if (this.#database) return this.#compared(this.#database)
    } catch (error) {
      this.#giveUp(error)
    }
    const cause = this.#failure?.message
    const warning = cause && `Repeated keys are counted each time, because a temporary file failed: ${cause}.`
    return { ...this.#entries, warning }
  }

  close(): void {
    this.#database?.close()
    this.#database = undefined
  }

  /** A full disk must not end a load whose items can still be written. */
  #giveUp(error: unknown): void {
    this.#failure = error as Error
    this.close()
  }

  #compared(database: DatabaseSync): Counts & { warning?: string } {
    const counts = { ...this.#entries }
    const sorted = database.prepare('SELECT key, rowid, part, line, isDelete FROM writes ORDER BY key, rowid')
    sorted.setReturnArrays(true)
    let repeats = 0
    let first: [earlier: Write, later: Write] | undefined
    let previous: Write | undefined
    for (const write of sorted.iterate() as Iterable<unknown> as Iterable<Write>) {
      const [key, position, part, , isDelete] = write
      if (previous?.[0] === key) {
        const wasDelete = previous[4]
        counts[wasDelete ? 'deletes' : 'puts'] -= 1
        if (!wasDelete && !isDelete && !this.#parts[part]!.isIncremental) {
          repeats += 1
          if (!first || position < first[1][1]) first = [previous, write]
        }
      }
      previous = write
    }
    if (!first) return counts
    const [earlier, later] = first
    const repeat = `A key is repeated ${formatCount(repeats, 'time')}, and the last item with it is kept.`
    return {
      ...counts,
      warning: `${repeat} First, ${this.#place(later)} has the key of ${this.#place(earlier, later)}.`,
    }
  }

  /** The file is left out if it is that of `other`. */
  #place([, , part, line]: Write, other?: Write): string {
    const { path, unit = 'line' } = this.#parts[part]!
    return part === other?.[2] ? `${unit} ${line}` : `${unit} ${line} of ${path}`
  }
}
