/** The members of a wrapper, a definition or a template. Each counts as unread until it is taken. */
export class Members<Value> {
  readonly all: ReadonlyMap<string, Value>
  readonly #taken = new Set<string>()

  constructor(all: ReadonlyMap<string, Value>) {
    this.all = all
  }

  take(name: string): Value | undefined {
    this.#taken.add(name)
    return this.all.get(name)
  }

  unread(): [name: string, value: Value][] {
    return [...this.all].filter(([name]) => !this.#taken.has(name))
  }
}
