/** Reads an item that a user typed as plain JSON or DynamoDB JSON. Numbers stay text, and errors have a position. */
import { JsonNumber } from '../../server/data/item-files/json-parser.ts'
import { checkedItem, type Path, ValueError } from './item-check.ts'
import { WRAPPERS } from './item-json.ts'
import { type JsonNode, jsonTree } from './json-tree.ts'
import { keyNames, keyType } from './schema.ts'
import { TextError } from './text-problem.ts'
import type { Item, Table, Value, ValueType } from './types.ts'
import { attribute, KEY_TYPES, TYPE_NAMES, typeOf } from './values.ts'

const EXPECTED: Partial<Record<ValueType, string>> = {
  S: 'a string',
  N: 'a number',
  B: 'a string in base64',
  BOOL: 'true or false',
  NULL: 'true',
  M: 'an object',
}

/**
 * The partition key tells the formats apart: only DynamoDB JSON has an object such as `{"S": "a"}` there.
 * Errors: TextError.
 */
export function parseItem(text: string, table: Table): Item {
  const root = jsonTree(text)
  if (plainType(root) !== 'M') throw new TextError(text, 'An item must be a JSON object.', root)
  const key = new Map(membersOf(root)).get(keyNames(table)[0]!)
  const reader = new ItemReader(key !== undefined && membersOf(key).some(([name]) => Object.hasOwn(TYPE_NAMES, name)))
  try {
    const item = checkedItem(reader.map(root, []))
    checkKey(table, item)
    return item
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new TextError(text, error.message, reader.nodeAt(error.path) ?? { from: root.from, to: root.from + 1 })
  }
}

function checkKey(table: Table, item: Item): void {
  for (const name of keyNames(table)) {
    const value = attribute(item, name)
    if (!value) throw new ValueError([], `The item needs its key attribute "${name}".`)
    if (typeOf(value) !== keyType(table, name))
      throw new ValueError([name], `This key must have the type ${KEY_TYPES[keyType(table, name)]}.`)
  }
}

function plainType({ value }: JsonNode): ValueType {
  if (typeof value === 'string') return 'S'
  if (typeof value === 'boolean') return 'BOOL'
  if (value === null) return 'NULL'
  if (value instanceof JsonNumber) return 'N'
  return Array.isArray(value) ? 'L' : 'M'
}

function membersOf(node: JsonNode): [string, JsonNode][] {
  return plainType(node) === 'M' ? Object.entries(node.value as Record<string, JsonNode>) : []
}

class ItemReader {
  readonly #isTyped: boolean
  readonly #nodes: [Path, JsonNode][] = []

  constructor(isTyped: boolean) {
    this.#isTyped = isTyped
  }

  /** Returns the innermost node that was read for a path. */
  nodeAt(path: Path): JsonNode | undefined {
    const isSame = (other: Path) => other.length === path.length && other.every((step, i) => step === path[i])
    return this.#nodes.findLast(([other]) => isSame(other))?.[1]
  }

  map(node: JsonNode, path: Path): Item {
    return Object.fromEntries(membersOf(node).map(([name, member]) => [name, this.#value(member, [...path, name])]))
  }

  #value(node: JsonNode, path: Path): Value {
    this.#nodes.push([path, node])
    const members = membersOf(node)
    const [tag = '', content] = members.length === 1 ? members[0]! : []
    if (this.#isTyped) {
      if (Object.hasOwn(TYPE_NAMES, tag)) return this.#content(tag as ValueType, content!, path)
      throw new ValueError(path, 'The key is in DynamoDB JSON, so write this value like {"S": "text"} or {"N": "42"}.')
    }
    if (WRAPPERS.includes(tag)) return this.#content(tag.slice(1) as ValueType, content!, path)
    return node.value === null ? { NULL: true } : this.#content(plainType(node), node, path)
  }

  #content(type: ValueType, node: JsonNode, path: Path): Value {
    this.#nodes.push([path, node])
    const { value } = node
    if (typeof value === 'string' && type in KEY_TYPES) return { [type]: value }
    if (value instanceof JsonNumber && type === 'N') return { N: value.text }
    if (typeof value === 'boolean' && type === 'BOOL') return { BOOL: value }
    if (value === true && type === 'NULL') return { NULL: true }
    if (plainType(node) === 'M' && type === 'M') return { M: this.map(node, path) }
    if (!Array.isArray(value) || type in EXPECTED)
      throw new ValueError(path, `Expected ${EXPECTED[type] ?? 'an array'}.`)
    if (type === 'L') return { L: value.map((element, i) => this.#value(element, [...path, i])) }
    const members = value.map((member, i) => this.#content(type[0] as ValueType, member, [...path, i]))
    return { [type]: members.map(({ S, N, B }) => S ?? N ?? B) }
  }
}
