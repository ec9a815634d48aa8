/** Reads a part of a template or definition as the type that its place requires, and remembers what nobody has read. */
import type { Tree } from '../../../base/tagged-yaml.ts'
import { InvalidFile } from '../../../base/text-file.ts'
import { Members } from '../../../data/item-files/members.ts'
import type { Functions } from './functions.ts'
import { MissingValue, quoted } from './inputs.ts'

/** The message begins with the place in the template. */
class InvalidProperty extends InvalidFile {}

/** A field of `parent` that was never read, or all of `parent` with the reason why it was skipped. */
type LeftOut = { parent: Property } & ({ name: string; value: Tree } | { reason: string })

/** All methods throw InvalidProperty. */
export class Property {
  readonly path: string
  readonly #value: Tree
  readonly #functions: Functions | undefined
  /** The members that have been asked for. Those without a value are undefined. */
  readonly #members = new Map<string | number, Property | undefined>()
  readonly #mapping: Members<Tree> | undefined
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
    return this.#member(name, this.raw(name))
  }

  required(name: string): Property {
    return this.get(name) ?? this.fail(`${name} is missing`)
  }

  /** CloudFormation requires some fields that the API's requests and answers may lack. */
  requiredInTemplate(name: string): Property | undefined {
    return this.#functions ? this.required(name) : this.get(name)
  }

  /** Follows a path of names, without evaluating or reading any field. */
  has(...path: string[]): boolean {
    let tree: Tree | undefined = this.#value
    for (const name of path) tree = tree instanceof Map ? tree.get(name) : undefined
    return tree !== undefined && tree !== null
  }

  /** These fields say nothing about the new table, so they do not count as left out. */
  ignore(names = this.names()): undefined {
    for (const name of names) this.#mapping?.take(name)
  }

  /** Returns a field without evaluating it. It no longer counts as left out. */
  raw(name: string): Tree | undefined {
    return this.#fields().take(name)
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
    if (/^(true|yes|on)$/i.test(text)) return true
    if (/^(false|no|off)$/i.test(text)) return false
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
