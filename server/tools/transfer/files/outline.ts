/**
 * Reads a JSON file that defines tables, and may have lists of items of any length. The file becomes a small tree, in
 * which these lists are only marked. Whatever the caller does not take from the tree is named as skipped.
 */
import { stat } from 'node:fs/promises'
import type { Tree } from '../../../base/files/tagged-yaml.ts'
import { InvalidFile } from '../../../base/files/text-file.ts'
import { JsonItems, wrapsItem } from '../../../data/item-files/json-items.ts'
import { isJsonObject, type Json, JsonNumber, REPEATED, repeatedName } from '../../../data/item-files/json-parser.ts'
import { JsonStream } from '../../../data/item-files/json-stream.ts'
import { Notes } from '../../../data/item-files/notes.ts'
import { type Entry, FileProblem, type ReadOptions } from '../../../data/item-files/options.ts'
import { Wrappers } from '../../../data/item-files/wrappers.ts'
import { isBlank, Property } from '../templates/property.ts'
import { MAX_SMALL_FILE, walkJson, windowOn } from './bytes.ts'
import type { Part, SourceOptions } from './source.ts'

/** The names of a format's members. All others only leave a mark in the tree. */
export type Layout = {
  /** These members hold an object, or a list of objects, that may have items. */
  objects?: string[]
  lists?: string[]
  /** These members are read whole. */
  settings: string[]
  /** These members say nothing about a new table, and are ignored at any level. */
  ignored: string[]
  /** The reading ends at an outermost object that this refuses. */
  accepts?(object: Property): boolean
  /** This stops at each object that is to be read in place of the outermost ones, and yields its path. */
  search?(json: JsonStream): AsyncIterable<string>
}

/** The arrays of one name in an object, or the rest of the file. */
export type ItemList = {
  offsets: number[]
  /** This describes the list's first object. `isLate` says that another value stands before it. */
  first?: { names: string[]; wrapsItem: boolean; isLate: boolean }
  /** Whether the name also occurs with a value that is no array. */
  isRepeated?: boolean
}

/** The file does not have the layout. */
export class OtherLayout extends FileProblem {}
/** The file has the layout, but a member is missing or has a wrong value. */
export class InvalidDefinition extends FileProblem {}

const MAX_LEVELS = 2
/** This marks a value that is neither blank nor an array. */
const SOME_VALUE = '…'

export class Outline {
  readonly #path: string
  readonly #bytes: number
  readonly #layout: Layout
  readonly #lists = new Map<Tree | undefined, ItemList>()
  #length = 0
  /** The file's first value, or its elements if it is an array. */
  readonly objects: Property[] = []
  /** The values after the first. */
  rest: ItemList | undefined

  private constructor(path: string, bytes: number, layout: Layout) {
    this.#path = path
    this.#bytes = bytes
    this.#layout = layout
  }

  /** Errors: FileProblem, and those of the file system. */
  static async read(path: string, layout: Layout, options: SourceOptions): Promise<Outline> {
    const outline = new Outline(path, (await stat(path)).size, layout)
    const window = windowOn(path, options)
    try {
      await outline.#read(new JsonStream(window))
    } finally {
      await window.close()
    }
    options.onUse?.('format')
    return outline
  }

  /** Returns the members that have not been taken so far, unless they are null. */
  unread(object: Property): { parent: Property; name: string; list?: ItemList }[] {
    return object.leftOut().flatMap(part => {
      if ('reason' in part || part.value === null || this.#layout.ignored.includes(part.name)) return []
      return { parent: part.parent, name: part.name, list: this.#lists.get(part.value) }
    })
  }

  /** Errors: InvalidFile. */
  takeList(parent: Property, name: string): ItemList[] {
    const value = parent.raw(name) ?? null
    const list = this.#lists.get(value)
    if (list?.isRepeated) parent.fail(repeatedName(name))
    return list ? [list] : isBlank(value) ? [] : parent.fail(`${name} must be a list`)
  }

  /** Returns a sentence for each member that has not been taken. */
  notes(object: Property): string[] {
    const notes: string[] = []
    const wrappers = new Wrappers(note => notes.push(note))
    for (const { parent, name } of this.unread(object))
      wrappers.unused(name, { parent: parent === object ? undefined : parent.path })
    wrappers.end()
    const dropped = new Notes(note => notes.push(note))
    for (const part of object.leftOut())
      if ('reason' in part)
        dropped.once('member', part.parent.path, () => `The member ${part.parent.path} is skipped: ${part.reason}.`)
    return notes
  }

  /** Returns the part with the items of one of the file's tables, if it has any lists. */
  parts(lists: ItemList[], tables: number, fixed?: Partial<ReadOptions>): Part[] {
    const [path, rest] = [this.#path, this.rest]
    const open: Part['open'] = async (options, onBytes) => {
      const window = windowOn(path, options, onBytes)
      async function* entries(json: JsonStream): AsyncGenerator<Entry> {
        const items = new JsonItems(json, { ...options, ...fixed })
        for (const offset of lists.flatMap(list => list.offsets).sort((a, b) => a - b)) {
          await window.skipTo(offset)
          yield* offset === rest?.offsets[0] ? items.entries() : items.list()
        }
        await window.skipTo(Number.POSITIVE_INFINITY)
      }
      return { entries: walkJson(window, entries) }
    }
    return lists.length > 0 ? [{ path, bytes: this.#bytes, tables, open }] : []
  }

  async #read(json: JsonStream): Promise<void> {
    for await (const path of (this.#layout.search ?? outermost)(json)) {
      const { line } = json
      const object = new Property(path, await this.#object(json, 0))
      if (this.#layout.accepts?.(object) === false) throw new OtherLayout(line, 'The definition has no KeySchema.')
      this.objects.push(object)
    }
    if ((await json.peek()) === undefined) return
    await json.take(',')
    this.rest = { offsets: [json.offset] }
  }

  async #object(json: JsonStream, level: number): Promise<Tree> {
    this.#kept({})
    if ((await json.peek()) !== '{') return this.#mark(json)
    const members = new Map<string, Tree>()
    for await (const name of json.members()) {
      const [earlier, value] = [members.get(name), await this.#member(json, name, level)]
      members.set(this.#kept(name), earlier === undefined ? value : this.#joined(name, earlier, value))
    }
    return members
  }

  /** The lists of a repeated name are read one after another. Other values that differ are an error once they are read. */
  #joined(name: string, earlier: Tree, later: Tree): Tree {
    const [list, next] = [this.#lists.get(earlier), this.#lists.get(later)]
    if (list && next) {
      list.offsets.push(...next.offsets)
      list.first ??= next.first
      return earlier
    }
    const either = list ?? next
    if (either) {
      either.isRepeated ||= !isBlank(list ? later : earlier)
      return list ? earlier : later
    }
    if (this.#layout.lists?.includes(name) && Array.isArray(earlier) && Array.isArray(later) && earlier !== REPEATED) {
      for (const element of later) earlier.push(element)
      return earlier
    }
    return this.#isSame(earlier, later) ? earlier : REPEATED
  }

  /** Two lists of items never count as the same, because only their marks are known and not their items. */
  #isSame(a: Tree, b: Tree | undefined): boolean {
    if (a === REPEATED || b === REPEATED || this.#lists.has(a) || this.#lists.has(b)) return a === b
    if (Array.isArray(a))
      return Array.isArray(b) && a.length === b.length && a.every((each, i) => this.#isSame(each, b[i]))
    if (!(a instanceof Map && b instanceof Map)) return a === b
    return a.size === b.size && [...a].every(([name, value]) => this.#isSame(value, b.get(name)))
  }

  async #member(json: JsonStream, name: string, level: number): Promise<Tree> {
    const { settings, objects, lists } = this.#layout
    if (settings.includes(name)) return this.#setting(json)
    if (level === MAX_LEVELS) return this.#mark(json)
    if (objects?.includes(name)) return this.#object(json, level + 1)
    if (!lists?.includes(name) || (await json.peek()) !== '[') return this.#mark(json)
    const elements: Tree[] = []
    for await (const _ of json.elements()) elements.push(await this.#object(json, level + 1))
    return elements
  }

  async #setting(json: JsonStream): Promise<Tree> {
    const value = await json.pass()
    this.#count(value === undefined ? Number.POSITIVE_INFINITY : plainJson(value).length)
    return treeOf(value!)
  }

  async #mark(json: JsonStream): Promise<Tree> {
    if ((await json.peek()) !== '[') {
      const value = await json.pass()
      if (value === null) return null
      const isEmpty =
        value !== undefined && (isJsonObject(value) ? Object.keys(value).length === 0 : isBlank(treeOf(value)))
      return isEmpty ? '' : SOME_VALUE
    }
    const list: ItemList = { offsets: [json.offset] }
    let isLate = false
    for await (const _ of json.elements()) {
      // An object that is too large for an item has no names here, and is refused if the list is read.
      const element = (await json.peek()) === '{' ? ((await json.pass()) ?? {}) : await json.pass()
      if (isJsonObject(element))
        list.first ??= this.#kept({ names: Object.keys(element), wrapsItem: wrapsItem(element), isLate })
      isLate = true
    }
    const mark: Tree = []
    this.#lists.set(mark, list)
    return mark
  }

  /** Returns a copy, which does not keep the file's text in memory. */
  #kept<T>(value: T): T {
    const text = JSON.stringify(value)
    this.#count(text.length)
    return JSON.parse(text)
  }

  #count(length: number): void {
    this.#length += length
    if (this.#length > MAX_SMALL_FILE)
      throw new OtherLayout(undefined, 'The definitions in a file may have at most 1 MB.')
  }
}

/** Stops at the file's first value, or at its elements if it is an array. */
async function* outermost(json: JsonStream): AsyncGenerator<string> {
  let index = 0
  if ((await json.peek()) !== '[') yield ''
  else for await (const _ of json.elements()) yield `[${index++}]`
}

/** Runs `read`, which takes a definition from an outline. Errors: InvalidDefinition. */
export function defining<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw error instanceof InvalidFile
      ? new InvalidDefinition(undefined, `The definition is invalid. ${error.message}.`)
      : error
  }
}

/** A dump's `scaling` holds requests, which the server checks. They stay JSON text, because a tree has no numbers. */
function treeOf(json: Json, name?: string): Tree {
  if (json === null) return null
  if (json === REPEATED || (name === 'scaling' && hasRepeat(json))) return REPEATED
  if (name === 'scaling') return plainJson(json)
  if (Array.isArray(json)) return json.map(element => treeOf(element))
  if (json instanceof JsonNumber) return String(Number(json.text))
  // A part of a string keeps the whole string in memory, and a clone does not.
  if (typeof json !== 'object') return structuredClone(String(json))
  return new Map(Object.entries(json).map(([name, value]) => [name, treeOf(value, name)]))
}

function hasRepeat(json: Json): boolean {
  return json === REPEATED || ((Array.isArray(json) || isJsonObject(json)) && Object.values(json).some(hasRepeat))
}

function plainJson(json: Json): string {
  return JSON.stringify(json, (_, each) => (each instanceof JsonNumber ? Number(each.text) : each))
}
