/**
 * Finds the items in JSON: in arrays, on lines, and inside the objects that exports, the AWS CLI and web APIs put around
 * them. The table's key tells an item from a wrapper, and DynamoDB JSON from plain JSON, so nothing is guessed.
 */
import { getOwn, type Item } from '../model/item.ts'
import { Attributes } from './attributes.ts'
import { repairedItem, spellingOf, typedItem } from './dynamodb-json.ts'
import { isJsonObject, type Json, type JsonObject } from './json-parser.ts'
import { type JsonStream, tooLarge } from './json-stream.ts'
import { Notes } from './notes.ts'
import { atLine, BadValue, type Entry, FileProblem, quoted, type ReadOptions } from './options.ts'
import { PlainItems } from './plain-items.ts'
import { Wrappers } from './wrappers.ts'

export class JsonItems {
  readonly #stream: JsonStream
  readonly #options: ReadOptions
  readonly #attributes: Attributes
  readonly #notes: Notes
  readonly #wrappers: Wrappers
  #plain: PlainItems | undefined
  #hasFoundList = false
  #hasRepaired = false

  constructor(stream: JsonStream, options: ReadOptions) {
    this.#stream = stream
    this.#options = options
    this.#attributes = new Attributes(options)
    this.#notes = new Notes(options.onNote)
    this.#wrappers = new Wrappers(options.onNote)
  }

  /** Errors: FileProblem. */
  async *entries(): AsyncGenerator<Entry> {
    const stream = this.#stream
    const { list } = this.#options
    for (
      let isFirst = true, next = await stream.peek();
      next !== undefined;
      isFirst = false, next = await stream.peek()
    ) {
      const { line } = stream
      const ahead = next === '[' || list !== undefined ? undefined : await stream.lookAhead()
      if (ahead && !this.#isWrapper(ahead.value)) {
        stream.consume(ahead)
        if (isFirst && this.#isDefinition(ahead.value) && (await stream.peek()) !== undefined)
          this.#options.onNote?.(`Line ${line}: The definition of a table is skipped.`)
        else yield this.#entry(ahead.value, line)
      } else if (next === '[' && list === undefined) yield* this.list()
      else if (next === '{') yield* this.#wrapper(isFirst)
      else if (list === undefined) throw tooLarge(line)
      else {
        this.#notes.once('value', '', () => `Line ${line}: Values outside the list ${quoted(list)} are skipped.`)
        await stream.skip()
      }
      await stream.take(',')
    }
    if (list !== undefined && !this.#hasFoundList)
      throw new FileProblem(undefined, `The file has no list named ${quoted(list)}.`)
    this.#options.onUse?.('list')
    if (!this.#options.isContinued) this.#wrappers.end()
  }

  /** Reads the array at the stream's position. Errors: FileProblem. */
  async *list(): AsyncGenerator<Entry> {
    for await (const line of this.#stream.elements()) yield this.#entry(await this.#stream.value(), line)
  }

  #isDefinition(json: Json): boolean {
    return isJsonObject(json) && !this.#isEntry(json) && Array.isArray((objectIn(json.Table) ?? json).KeySchema)
  }

  #isWrapper(json: Json): boolean {
    if (!isJsonObject(json) || this.#hasKey(json)) return false
    // An item that lacks its key must not pass for an empty wrapper.
    return Object.entries(isJsonObject(json.RequestItems) ? json.RequestItems : json).some(
      ([name, value]) => Array.isArray(value) && (value.length === 0 ? name === 'Items' : this.#isEntry(value[0]!)),
    )
  }

  /** Reads the items in an object that is too large to be an item itself, or that has no key. */
  async *#wrapper(isFirst: boolean): AsyncGenerator<Entry> {
    const stream = this.#stream
    const { line } = stream
    const { list, optionName } = this.#options
    let found: string | undefined
    let isGuessed = false
    for await (const name of this.#lists(line)) {
      const isKnown = name === 'Items' || name === list
      this.#hasFoundList ||= isKnown
      let skippedLine: number | undefined
      for await (const at of stream.elements()) {
        const json = await stream.value()
        if (found !== name) {
          if (!isKnown && !isJsonObject(json)) {
            skippedLine ??= at
            continue
          }
          if (!isKnown && !this.#isEntry(json))
            throw new FileProblem(
              at,
              `The objects in ${quoted(name)} lack the key. If the items are in another list, use ${optionName('list', 'NAME')}.`,
            )
          if (found !== undefined) {
            const lists = `The file has the lists ${quoted(found)} and ${quoted(name)}.`
            throw new FileProblem(at, `${lists} To choose one, use ${optionName('list', found)}.`)
          }
          if (skippedLine) throw new FileProblem(skippedLine, 'An item must be a JSON object.')
          found = name
          isGuessed = !isKnown && !wrapsItem(json)
          if (isGuessed && !isFirst) throw this.#doubtfulWrapper(line, name)
        }
        yield this.#entry(json, at)
      }
      if (isKnown) found ??= name
      if (skippedLine) this.#wrappers.unused(name, { line: skippedLine })
    }
    if (found === undefined && list === undefined) throw tooLarge(line)
    if (isGuessed && (await stream.peek()) !== undefined) throw this.#doubtfulWrapper(line, found!)
  }

  /** Stops at each array in an object that may hold the items, and yields its name. */
  async *#lists(line: number, parent?: string): AsyncGenerator<string> {
    const stream = this.#stream
    const { list, otherLists } = this.#options
    for await (const name of this.#wrappers.members(stream, parent)) {
      const next = await stream.peek()
      if (next === '[' && (list ?? name) === name) yield name
      else if (next === '[' && otherLists?.includes(name)) await stream.skip()
      else if (next === '{' && name === 'RequestItems' && !parent) yield* this.#lists(line, name)
      else if (list === undefined && name === this.#attributes.keyNames[0]) throw tooLarge(line)
    }
  }

  /** Among other values, an object with a list of any name is more likely an item that lacks its key. */
  #doubtfulWrapper(line: number, name: string): FileProblem {
    const lack = `The item lacks the key ${quoted(this.#attributes.keyNames[0]!)}.`
    return new FileProblem(
      line,
      `${lack} If the items are in ${quoted(name)}, use ${this.#options.optionName('list', name)}.`,
    )
  }

  #isEntry(json: Json): boolean {
    return isJsonObject(json) && (this.#hasKey(json) || wrapsItem(json))
  }

  #hasKey(json: JsonObject): boolean {
    const name = this.#attributes.keyNames[0]!
    const key = getOwn(json, name)
    // A table's key may have the name of a wrapper.
    return key !== undefined && !(isJsonObject(key) && Object.hasOwn(key, name))
  }

  /** Only the first item in plain JSON gives a promise, because it waits for the types of the table. */
  #entry(json: Json, line: number): Entry | Promise<Entry> {
    try {
      if (!isJsonObject(json)) throw new BadValue('An item must be a JSON object.')
      const content = this.#hasKey(json) ? undefined : this.#wrappers.entry(json, objectIn, line)
      const { object, isDelete } = content ?? { object: json }
      if (isDelete && !this.#options.allowDeletes)
        throw new BadValue('This deletes an item, and only puts are accepted here.')
      const isTyped = this.#isTyped(object)
      if (!isTyped && !this.#plain) return this.#firstPlainEntry(json, line)
      const item = this.#attributes.checkKeys(isTyped ? this.#typedItem(object, line) : this.#plain!.item(object, line))
      return isDelete ? { line, item, isDelete } : { line, item, ...(isTyped && { isTyped }) }
    } catch (error) {
      throw atLine(line, error)
    }
  }

  async #firstPlainEntry(json: Json, line: number): Promise<Entry> {
    this.#plain = new PlainItems(this.#attributes, this.#options, this.#notes, await this.#options.knownTypes?.())
    return this.#entry(json, line)
  }

  #isTyped(json: JsonObject): boolean {
    return isJsonObject(getOwn(json, this.#attributes.keyNames[0]!))
  }

  #typedItem(json: JsonObject, line: number): Item {
    try {
      return typedItem(json, spellingOf(json[this.#attributes.keyNames[0]!] as JsonObject))
    } catch (error) {
      if (!(error instanceof BadValue) || !this.#options.repairsValues) throw error
      const item = repairedItem(json)
      if (!this.#hasRepaired)
        this.#options.onNote?.(
          `Line ${line}: The item is not valid DynamoDB JSON. Here and below, values without a type are read as plain ` +
            'JSON, and a map that is wrapped in "M" twice as one map.',
        )
      this.#hasRepaired = true
      return item
    }
  }
}

export function wrapsItem(json: Json): boolean {
  return isJsonObject(json) && new Wrappers().entry(json, objectIn) !== undefined
}

function objectIn(json: Json | undefined): JsonObject | undefined {
  return isJsonObject(json) ? json : undefined
}
