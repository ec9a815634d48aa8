/** The values that a template takes from outside, and the limits on its evaluation. */
import { InvalidFile } from '../../../base/files/text-file.ts'

const MAX_DEPTH = 100
const MAX_STEPS = 1_000_000
const MAX_TEXT_LENGTH = 65_536
const CHARACTERS_PER_STEP = 16

/** The template needs a value that only AWS or the user knows. */
export class MissingValue extends InvalidFile {
  constructor(name: string) {
    super(`the value of ${quoted(name)} is not known. Give it with --set ${quoted(`${name}=VALUE`)}`)
  }
}

/** The values of `--set`, and those that are assumed without it. */
export class Inputs {
  readonly #values: Map<string, string>
  readonly #used = new Set<string>()
  /** A sentence for each value that was assumed. */
  readonly assumptions = new Set<string>()

  constructor(values: [string, string][]) {
    this.#values = new Map(values)
  }

  get(name: string): string | undefined {
    this.#used.add(name)
    return this.#values.get(name)
  }

  require(name: string): string {
    const value = this.get(name)
    if (value === undefined) throw new MissingValue(name)
    return value
  }

  assume(what: string, value: string, option: string): string {
    this.assumptions.add(`Assumed that ${what} is "${value}". Change it with ${option}.`)
    return value
  }

  unused(): string[] {
    return [...this.#values.keys()].filter(name => !this.#used.has(name))
  }
}

/** Stops templates that refer to themselves, or that multiply a small text through aliases and functions. */
export class ExpansionBudget {
  #depth = 0
  #steps = 0

  step<T>(work: () => T): T {
    this.spend(1)
    if (this.#depth >= MAX_DEPTH)
      throw new InvalidFile(`it refers to itself, or is nested more than ${MAX_DEPTH} levels deep`)
    this.#depth += 1
    try {
      return work()
    } finally {
      this.#depth -= 1
    }
  }

  /** Accounts for reading or building a text. */
  text(text: string): string {
    this.#checkLength(text.length)
    this.spend(text.length / CHARACTERS_PER_STEP)
    return text
  }

  join(parts: string[], separator = ''): string {
    this.#checkLength(parts.reduce((sum, part) => sum + part.length + separator.length, -separator.length))
    return this.text(parts.join(separator))
  }

  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > MAX_STEPS) throw new InvalidFile(`evaluating the template takes more than ${MAX_STEPS} steps`)
  }

  #checkLength(length: number): void {
    if (length > MAX_TEXT_LENGTH) throw new InvalidFile(`a text is longer than ${MAX_TEXT_LENGTH} characters`)
  }
}

/** Returns a template's text in a form that is short and cannot control the terminal. */
export function quoted(text: string): string {
  if (/^[\w.:/=-]{1,300}$/.test(text)) return text
  const shown = text.slice(0, 300).replace(/\p{C}/gu, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)
  return `'${shown}'`
}
