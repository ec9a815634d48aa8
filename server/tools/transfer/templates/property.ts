/** Reads a part of a template or definition as the type that its place requires, and remembers what nobody has read. */
import type { Tree } from '../../../base/files/tagged-yaml.ts'
import { InvalidFile } from '../../../base/files/text-file.ts'
import { REPEATED, repeatedName } from '../../../data/item-files/json-parser.ts'
import { Members } from '../../../data/item-files/members.ts'
import type { Functions } from './functions.ts'
import { MissingValue, quoted } from './inputs.ts'

/** The message begins with the place in the template. */
class InvalidProperty extends InvalidFile {}

/** A field of `parent` that was never read, or all of `parent` with the reason why it was skipped. */
type LeftOut = { parent: Property } & ({ name: string; value: Tree } | { reason: string })

/** Definitions have more words for a switch than templates, such as the states in DynamoDB's descriptions. */
const ON = /^(true|yes|on|1|enabl(ed|ing))$/i
const OFF = /^(false|no|off|0|disabl(ed|ing)|)$/i

/** Says whether a value of a definition is empty or switched off. */
export function isBlank(tree: Tree): boolean {
  if (tree instanceof Map) return tree.size === 0
  return Array.isArray(tree) ? tree.length === 0 && tree !== REPEATED : OFF.test(tree ?? '')
}

/** All methods throw InvalidProperty. */
export class Property {
  readonly path: string
  readonly #value: Tree
  readonly #functions: Functions | undefined
  /** The members that have been asked for. Those without a value are undefined. */
  readonly #members = new Map<string | number, Property | undefined>()
  readonly #mapping: Members<Tree> | undefined
  /** The members that `dropIfInvalid` has dropped. */
  #dropped: Set<string> | undefined
  #skipped: string | undefined

  /** The outermost function of `value` has been evaluated. Only a template has `functions`. */
  constructor(path: string, value: Tree, functions?: Functions) {
    this.path = path
    this.#value = value
    if (value instanceof Map) this.#mapping = new Members(value)
    this.#functions = functions
  }

  /** Returns undefined for a field that is missing, empty or AWS::NoValue. */
  get(name: string): Property | undefined {
    return this.#dropped?.has(name) ? undefined : this.#member(name, this.raw(name))
  }

  /** Works like `get`. In a definition, it also returns undefined for a value such as `false`, `0`, `""` or `{}`. */
  optional(name: string): Property | undefined {
    const field = this.get(name)
    return field && !this.#functions && isBlank(field.#value) ? undefined : field
  }

  /** Checks a field that the table can do without. If it is invalid, it counts as missing and as skipped. */
  dropIfInvalid(name: string, check: (field: Property) => unknown): void {
    const field = this.optional(name)
    try {
      if (field) check(field)
    } catch (error) {
      if (!(error instanceof InvalidProperty)) throw error
      field!.skip(error.message.replace(`${field!.path}: `, ''))
      this.#dropped ??= new Set()
      this.#dropped.add(name)
    }
  }

  required(name: string): Property {
    return this.get(name) ?? this.fail(`${name} is missing`)
  }

  /** CloudFormation requires some fields that the API's requests and answers may lack. */
  requiredInTemplate(name: string): Property | undefined {
    return this.#functions ? this.required(name) : this.optional(name)
  }

  get isInTemplate(): boolean {
    return this.#functions !== undefined
  }

  /** Follows a path of names, without evaluating or reading any field. */
  peek(...path: string[]): Tree {
    let tree: Tree = this.#value
    for (const name of path) tree = (tree instanceof Map ? tree.get(name) : null) ?? null
    return tree
  }

  has(...path: string[]): boolean {
    return this.peek(...path) !== null
  }

  /** These fields say nothing about the new table, so they do not count as left out. */
  ignore(names = this.names()): undefined {
    for (const name of names) this.#mapping?.take(name)
  }

  /** Returns a field without evaluating it. It no longer counts as left out. */
  raw(name: string): Tree | undefined {
    const tree = this.#fields().take(name)
    return tree === REPEATED ? this.fail(repeatedName(name)) : tree
  }

  /** Returns a text field, or skips it if it needs a value that was not given. */
  textIfKnown(name: string): string | undefined {
    try {
      return this.#withoutAssumptions(() => this.get(name)?.text())
    } catch (error) {
      const { cause } = error as Error
      if (!(cause instanceof MissingValue)) throw error
      this.#members.set(name, new Property(`${this.path}.${name}`, null, this.#functions).skip(cause.message))
      return undefined
    }
  }

  /** Returns the document of a resource policy, in which nothing may be assumed. */
  policy(): unknown {
    if (!this.#functions && typeof this.#value === 'string') return this.#value
    this.evaluate(() => this.#functions?.checkRegionForPolicy())
    return this.#withoutAssumptions(() => this.required('PolicyDocument').json())
  }

  names(): string[] {
    return [...this.#fields().all.keys()]
  }

  list(): Property[] {
    if (!Array.isArray(this.#value)) this.fail('it must be a list')
    return this.#value.flatMap((element, index) => this.#member(index, element) ?? [])
  }

  text(): string {
    const value = this.#value
    if (typeof value !== 'string') this.fail('it must be a text')
    return this.evaluate(() => this.#functions?.replaceDynamicReferences(value) ?? value)
  }

  /** `010` and `1.000` are refused, because they may mean 8 and 1000. */
  number(): number {
    const text = this.text()
    if (/^-?(0|[1-9]\d{0,14})(\.(\d{1,2}|\d{4,}))?$/.test(text)) return Number(text)
    return this.fail(`${quoted(text)} must be a number without separators or leading zeros`)
  }

  integer(min = -1, max = Number.MAX_SAFE_INTEGER): number {
    const value = this.number()
    if (!Number.isInteger(value)) this.fail(`${value} must be a whole number`)
    if (value < min || value > max) this.fail(`${value} must be ${value < min ? `at least ${min}` : `at most ${max}`}`)
    return value
  }

  /** CloudFormation reads YAML 1.1, which has several words for booleans. */
  boolean(): boolean {
    const text = this.text()
    if ((this.#functions ? /^(true|yes|on)$/i : ON).test(text)) return true
    if ((this.#functions ? /^(false|no|off)$/i : OFF).test(text)) return false
    return this.fail(`${quoted(text)} must be true or false`)
  }

  /** Returns the whole value for `JSON.stringify`. Numbers and booleans are texts, which policies accept. */
  json(): unknown {
    return this.evaluate(() => {
      if (typeof this.#value === 'string') return this.text()
      if (Array.isArray(this.#value)) return this.list().map(element => element.json())
      return Object.fromEntries(this.names().map(name => [name, this.get(name)?.json()]))
    })
  }

  skip(reason: string): this {
    this.#skipped = reason
    return this
  }

  leftOut(): LeftOut[] {
    if (this.#skipped !== undefined) return [{ parent: this, reason: this.#skipped }]
    this.evaluate(() => this.#functions?.budget.spend(this.#mapping?.all.size ?? 0))
    return [
      ...(this.#mapping?.unread() ?? []).map(([name, value]) => ({ parent: this, name, value })),
      ...[...this.#members.values()].flatMap(member => member?.leftOut() ?? []),
    ]
  }

  fail(problem: string): never {
    throw new InvalidProperty(this.path ? `${this.path}: ${problem}` : problem)
  }

  /** Adds the place to the errors of `work`. */
  evaluate<T>(work: () => T, path = this.path): T {
    try {
      return this.#functions ? this.#functions.budget.step(work) : work()
    } catch (error) {
      if (!(error instanceof InvalidFile) || error instanceof InvalidProperty) throw error
      throw new InvalidProperty(`${path}: ${error.message}`, { cause: error })
    }
  }

  #withoutAssumptions<T>(work: () => T): T {
    return this.#functions ? this.#functions.assuming(false, work) : work()
  }

  #fields(): Members<Tree> {
    return this.#mapping ?? this.fail('it must be a mapping')
  }

  #member(key: string | number, tree: Tree | undefined): Property | undefined {
    if (tree === undefined || this.#members.has(key)) return this.#members.get(key)
    const path = typeof key === 'number' ? `${this.path}[${key}]` : `${this.path && `${this.path}.`}${quoted(key)}`
    const value = this.evaluate(() => (this.#functions ? this.#functions.resolve(tree) : tree), path)
    this.#members.set(key, value === null ? undefined : new Property(path, value, this.#functions))
    return this.#members.get(key)
  }
}
