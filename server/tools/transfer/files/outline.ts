/**
 * Reads a JSON file that defines tables, and may have lists of items of any length. It becomes a small tree, in which
 * these lists are only marked. Whatever the caller does not take from the tree is named as skipped.
 */
import { stat } from 'node:fs/promises'
import type { Tree } from '../../../base/tagged-yaml.ts'
import { InvalidFile } from '../../../base/text-file.ts'
import { JsonItems, wrapsItem } from '../../../data/item-files/json-items.ts'
import { isJsonObject, type Json, JsonNumber } from '../../../data/item-files/json-parser.ts'
import { JsonStream } from '../../../data/item-files/json-stream.ts'
import { type Entry, FileProblem, quoted, type ReadOptions } from '../../../data/item-files/options.ts'
import { Wrappers } from '../../../data/item-files/wrappers.ts'
import { Property } from '../templates/property.ts'
import { MAX_SMALL_FILE, walkJson, windowOn } from './bytes.ts'
import type { Part, SourceOptions } from './source.ts'

/** The names of a format's members. All others only leave a mark in the tree. */
export type Layout = {
  /** They hold an object, or a list of objects, that may have items. */
  objects?: string[]
  lists?: string[]
  /** They are read whole. */
  settings: string[]
  /** They say nothing about a new table, at any level. */
  ignored: string[]
  /** The reading ends at an outermost object that this refuses. */
  accepts?(object: Property): boolean
}

/** An array, or the rest of the file. `first` describes the first object in it. */
export type ItemList = { offset: number; first?: { names: string[]; wrapsItem: boolean } }

/** The file does not have the layout. */
export class OtherLayout extends FileProblem {}
/** The file has the layout, but a member is missing or has a wrong value. */
export class InvalidDefinition extends FileProblem {}

const MAX_LEVELS = 2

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
    return value === null ? [] : [this.#lists.get(value) ?? parent.fail(`${name} must be a list`)]
  }

  /** Returns a sentence for each member that has not been taken. */
  notes(object: Property): string[] {
    const notes: string[] = []
    const wrappers = new Wrappers(note => notes.push(note))
    for (const { parent, name } of this.unread(object))
      wrappers.unused(name, { parent: parent === object ? undefined : parent.path })
    wrappers.end()
    return notes
  }

  /** Returns the part with the items of one of the file's tables, if it has any lists. */
  parts(lists: ItemList[], tables: number, fixed?: Partial<ReadOptions>): Part[] {
    const [path, rest] = [this.#path, this.rest]
    const open: Part['open'] = async (options, onBytes) => {
      const window = windowOn(path, options, onBytes)
      async function* entries(json: JsonStream): AsyncGenerator<Entry> {
        const items = new JsonItems(json, { ...options, ...fixed })
        for (const list of lists.toSorted((a, b) => a.offset - b.offset)) {
          await window.skipTo(list.offset)
          yield* list === rest ? items.entries() : items.list()
        }
        await window.skipTo(Number.POSITIVE_INFINITY)
      }
      return { entries: walkJson(window, entries) }
    }
    return lists.length > 0 ? [{ path, bytes: this.#bytes, tables, open }] : []
  }

  async #read(json: JsonStream): Promise<void> {
    const isList = (await json.peek()) === '['
    for await (const line of isList ? json.elements() : [json.line]) {
      const object = new Property(isList ? `[${this.objects.length}]` : '', await this.#object(json, 0))
      if (this.#layout.accepts?.(object) === false) throw new OtherLayout(line, 'The definition has no KeySchema.')
      this.objects.push(object)
    }
    if ((await json.peek()) === undefined) return
    await json.take(',')
    this.rest = { offset: json.offset }
  }

  async #object(json: JsonStream, level: number): Promise<Tree> {
    this.#kept({})
    if ((await json.peek()) !== '{') return this.#mark(json)
    const members = new Map<string, Tree>()
    for await (const name of json.members()) {
      if (members.has(name)) throw new FileProblem(json.line, `The name ${quoted(name)} appears twice.`)
      members.set(this.#kept(name), await this.#member(json, name, level))
    }
    return members
  }

  async #member(json: JsonStream, name: string, level: number): Promise<Tree> {
    const { settings, objects, lists } = this.#layout
    if (settings.includes(name)) return treeOf(this.#kept(await json.value()))
    if (level === MAX_LEVELS) return this.#mark(json)
    if (objects?.includes(name)) return this.#object(json, level + 1)
    if (!lists?.includes(name) || (await json.peek()) !== '[') return this.#mark(json)
    const elements: Tree[] = []
    for await (const _ of json.elements()) elements.push(await this.#object(json, level + 1))
    return elements
  }

  async #mark(json: JsonStream): Promise<Tree> {
    const next = await json.peek()
    if (next !== '[') return json.skip().then(() => (next === 'n' ? null : ''))
    const list: ItemList = { offset: json.offset }
    for await (const _ of json.elements()) {
      const element: Json = await json.value()
      if (isJsonObject(element))
        list.first ??= this.#kept({ names: Object.keys(element), wrapsItem: wrapsItem(element) })
    }
    const mark: Tree = []
    this.#lists.set(mark, list)
    return mark
  }

  /** Returns a copy with ordinary numbers, which does not keep the file's text in memory. */
  #kept<T>(value: T): T {
    const text = JSON.stringify(value, (_, each) => (each instanceof JsonNumber ? Number(each.text) : each))
    this.#length += text.length
    if (this.#length > MAX_SMALL_FILE)
      throw new OtherLayout(undefined, 'The definitions in a file may have at most 1 MB.')
    return JSON.parse(text)
  }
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
function treeOf(json: unknown, name?: string): Tree {
  if (json === null) return null
  if (name === 'scaling') return JSON.stringify(json)
  if (Array.isArray(json)) return json.map(element => treeOf(element))
  if (typeof json !== 'object') return String(json)
  return new Map(Object.entries(json).map(([name, value]) => [name, treeOf(value, name)]))
}
