/**
 * Parses JSON whose member names come from users, such as items.
 *
 * V8's JSON.parse can mistake a name with an escape for a name of an earlier object: after it has seen the name `caf\`,
 * it reads `"caf\u00e9"` as that name (https://github.com/nodejs/node/issues/63785). The wrong name is the start of the
 * name's source text and always contains a backslash, so results without such names are correct.
 */
import { type AttributeValue, type Item, setOwn } from './item.ts'

type Container = Record<string, unknown>

/** A reviver must not depend on the name, which may be an alias. */
type Reviver = (name: string, value: unknown) => unknown

const LONG_LIST = 64

const COLON = /\s*:/y

/** Errors: SyntaxError. */
export function parseJson<T = unknown>(text: string, reviver?: Reviver): T {
  const value = JSON.parse(text, reviver)
  return text.includes('\\') && hasBackslashInName(value) ? (parseWithAliases(text, reviver) as T) : value
}

/** Returns `JSON.stringify(item)` for a validated item. It takes less than half as long for lists of many numbers. */
export function printItem(item: Item): string {
  if (!Object.values(item).some(isLongList)) return JSON.stringify(item)
  const members = Object.entries(item).map(([name, value]) => `${JSON.stringify(name)}:${printValue(value)}`)
  return `{${members.join(',')}}`
}

function isLongList({ L }: AttributeValue): boolean {
  return L !== undefined && L.length >= LONG_LIST
}

/** A valid number needs no escapes. */
function printValue(value: AttributeValue): string {
  if (!isLongList(value)) return JSON.stringify(value)
  let text = ''
  for (const { N } of value.L!) {
    if (N === undefined) return JSON.stringify(value)
    text += (text === '' ? '{"L":[{"N":"' : '"},{"N":"') + N
  }
  return `${text}"}]}`
}

function hasBackslashInName(root: unknown): boolean {
  const pending = [root]
  while (pending.length > 0) {
    const value = pending.pop()
    if (Array.isArray(value)) for (const element of value) pending.push(element)
    else if (isContainer(value))
      for (const name in value) {
        if (name.includes('\\')) return true
        pending.push(value[name])
      }
  }
  return false
}

/** Parses a valid text with aliases that need no escapes, and then puts the names back. */
function parseWithAliases(text: string, reviver: Reviver | undefined): unknown {
  const aliases = new Map<string, string>()
  const aliased = replaceNames(text, name => {
    if (!aliases.has(name)) aliases.set(name, `_${aliases.size}`)
    return aliases.get(name)!
  })
  const names = new Map([...aliases].map(([name, alias]) => [alias, name]))
  const pending: [from: Container, to: Container][] = []
  const copy = (value: unknown) => {
    if (!isContainer(value)) return value
    const empty = Array.isArray(value) ? [] : {}
    pending.push([value, empty])
    return empty
  }
  const root = copy(JSON.parse(aliased, reviver))
  for (const [from, to] of pending) for (const key in from) setOwn(to, names.get(key) ?? key, copy(from[key]))
  return root
}

function replaceNames(text: string, aliasOf: (name: string) => string): string {
  let result = ''
  let copied = 0
  for (let start = text.indexOf('"'); start >= 0; ) {
    let end = start + 1
    while (text[end] !== '"') end += text[end] === '\\' ? 2 : 1
    COLON.lastIndex = end + 1
    if (COLON.test(text)) {
      result += text.slice(copied, start + 1) + aliasOf(JSON.parse(text.slice(start, end + 1)))
      copied = end
    }
    start = text.indexOf('"', end + 1)
  }
  return result + text.slice(copied)
}

/** The instances that a reviver creates are not containers. */
function isContainer(value: unknown): value is Container {
  return (
    Array.isArray(value) ||
    (typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype)
  )
}
