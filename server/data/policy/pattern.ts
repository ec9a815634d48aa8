/** Matches patterns with `*` and `?` without backtracking. */
import { type Budget, PolicyError } from './context.ts'

/** A piece of a pattern. In a literal piece, such as the value of a variable, `*` and `?` are ordinary characters. */
export type Piece = { text: string; isLiteral: boolean }

/** The stretch between two stars. Positions that no run covers are question marks. */
type Segment = { length: number; runs: { offset: number; text: string }[]; hasGaps: boolean }

/** A segment with question marks is tried at every position, so its length bounds the work per character. */
const MAX_GAPPED_SEGMENT = 128
/** V8's `indexOf` builds its shift tables from this many characters and compares the rest naively. */
const INDEXED_CHARACTERS = 250

export class Pattern {
  readonly #first: Segment
  readonly #middle: Segment[]
  /** It is undefined if the pattern has no star. */
  readonly #last: Segment | undefined
  readonly #stepsPerCharacter: number

  constructor(source: string | Piece[]) {
    const segments = segmentsOf(typeof source === 'string' ? [{ text: source, isLiteral: false }] : source)
    this.#first = segments.shift()!
    this.#last = segments.pop()
    this.#middle = segments.filter(({ length }) => length > 0)
    const steps = ({ length, hasGaps }: Segment) => (hasGaps ? length : length - INDEXED_CHARACTERS)
    this.#stepsPerCharacter = this.#middle.reduce((most, segment) => Math.max(most, steps(segment)), 1)
  }

  /** Errors: PolicyError if the pattern would be slow to match. */
  checked(): this {
    if (!this.#middle.some(({ hasGaps, length }) => hasGaps && length > MAX_GAPPED_SEGMENT)) return this
    throw new PolicyError(
      `Text that contains ? and lies between two * may have at most ${MAX_GAPPED_SEGMENT} characters`,
    )
  }

  /** Taking the leftmost occurrence of each segment is always right, because the next star absorbs the rest. */
  matches(text: string, budget: Budget): boolean {
    budget.spend(text.length * this.#stepsPerCharacter)
    let position = this.#first.length
    if (this.#last === undefined) return text.length === position && isAt(this.#first, text, 0)
    const end = text.length - this.#last.length
    if (end < position || !isAt(this.#first, text, 0) || !isAt(this.#last, text, end)) return false
    for (const segment of this.#middle) {
      const start = find(segment, text, position)
      position = start + segment.length
      if (start < 0 || position > end) return false
    }
    return true
  }

  /** Tells whether any text that starts with `prefix` matches. The first star can absorb the rest of the prefix. */
  matchesSomeUnder(prefix: string, budget: Budget): boolean {
    budget.spend(prefix.length + this.#first.runs.length)
    if (this.#last === undefined && this.#first.length < prefix.length) return false
    return this.#first.runs.every(({ offset, text }) => text.startsWith(prefix.slice(offset, offset + text.length)))
  }

  /** Tells whether the pattern matches `prefix` and ends with a star, which absorbs any continuation. */
  matchesAllUnder(prefix: string, budget: Budget): boolean {
    return this.#last?.length === 0 && this.matches(prefix, budget)
  }
}

function segmentsOf(pieces: Piece[]): Segment[] {
  const empty = (): Segment => ({ length: 0, runs: [], hasGaps: false })
  const segments = [empty()]
  for (const { text, isLiteral } of pieces) {
    for (const token of isLiteral ? [text] : text.split(/([*?])/)) {
      const segment = segments.at(-1)!
      if (!isLiteral && token === '*') segments.push(empty())
      else if (!isLiteral && token === '?') appendGap(segment)
      else if (token !== '') appendText(segment, token)
    }
  }
  return segments
}

function appendGap(segment: Segment): void {
  segment.hasGaps = true
  segment.length += 1
}

function appendText(segment: Segment, text: string): void {
  const run = segment.runs.at(-1)
  if (run && run.offset + run.text.length === segment.length) run.text += text
  else segment.runs.push({ offset: segment.length, text })
  segment.length += text.length
}

function isAt({ runs }: Segment, text: string, position: number): boolean {
  for (const run of runs) {
    const start = position + run.offset
    if (text.slice(start, start + run.text.length) !== run.text) return false
  }
  return true
}

function find(segment: Segment, text: string, from: number): number {
  if (!segment.hasGaps) return text.indexOf(segment.runs[0]!.text, from)
  for (let start = from; start + segment.length <= text.length; start++) if (isAt(segment, text, start)) return start
  return -1
}
