/** Checks the values of an item before it is sent, because DynamoDB's errors do not say which attribute is wrong. */
import { base64, exactNumber } from '../../server/data/item-files/scalars.ts'
import { shortened } from './format.ts'
import type { Item, Value, ValueType } from './types.ts'
import { literal, setMembers, typeOf } from './values.ts'

/** The names and indexes that lead from an item to a value. The members of a set have indexes too. */
export type Path = (string | number)[]

const MAX_DEPTH = 32

export class ValueError extends Error {
  readonly path: Path

  constructor(path: Path, reason: string) {
    super(path.length > 0 ? `${shortened(pathText(path), 100)}: ${reason}` : reason)
    this.path = path
  }
}

export function pathText(path: Path): string {
  return path
    .map((step, i) => (typeof step === 'number' ? `[${step}]` : `${i ? '.' : ''}${step || 'new attribute'}`))
    .join('')
}

/** Returns the item with its numbers and binary values as the server stores them. Errors: ValueError. */
export function checkedItem(item: Item, path: Path = []): Item {
  return Object.fromEntries(
    Object.entries(item).map(([name, value]) => {
      if (name === '') throw new ValueError([...path, name], 'An attribute needs a name.')
      return [name, checkedValue(value, [...path, name])]
    }),
  )
}

function checkedValue(value: Value, path: Path): Value {
  if (path.length > MAX_DEPTH) throw new ValueError(path, `Values can be nested at most ${MAX_DEPTH} levels deep.`)
  if (value.M) return { M: checkedItem(value.M, path) }
  if (value.L) return { L: value.L.map((element, i) => checkedValue(element, [...path, i])) }
  const members = setMembers(value)
  return members ? checkedSet(typeOf(value), members, path) : checkedScalar(value, path)
}

function checkedSet(type: ValueType, members: Value[], path: Path): Value {
  if (members.length === 0) throw new ValueError(path, 'A set needs at least one element.')
  const texts = new Set<string>()
  for (const [i, member] of members.entries()) {
    const value = checkedScalar(member, [...path, i])
    texts.add((value.S ?? value.N ?? value.B)!)
    if (texts.size <= i)
      throw new ValueError([...path, i], `The set already contains ${shortened(literal(value), 40)}.`)
  }
  return { [type]: [...texts] }
}

function checkedScalar(value: Value, path: Path): Value {
  try {
    if (value.N !== undefined) return { N: exactNumber(value.N.trim()) }
    return value.B === undefined ? value : { B: base64(value.B) }
  } catch (error) {
    throw new ValueError(path, (error as Error).message)
  }
}
