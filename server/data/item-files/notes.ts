/** Tells the user once about each thing that may recur on every line of a file. */
import type { ReadOptions } from './options.ts'

const MAX_NOTES = 50

export class Notes {
  readonly #onNote: ReadOptions['onNote']
  /** The attributes or members that each kind of note has named. */
  readonly #told = new Map<string, Set<string>>()

  constructor(onNote: ReadOptions['onNote']) {
    this.#onNote = onNote
  }

  /** Each kind has its own limit, so that a flood of one does not hide another. */
  once(kind: string, name: string, sentence: () => string): void {
    let names = this.#told.get(kind)
    if (!names) this.#told.set(kind, (names = new Set()))
    if (names.size === MAX_NOTES || names.has(name)) return
    // A part of a string keeps the whole string in memory, and a clone does not.
    names.add(structuredClone(name))
    this.#onNote?.(names.size < MAX_NOTES ? sentence() : `${sentence()} Further cases of this kind are not listed.`)
  }
}
