/**
 * Evaluates a search condition for all vectors of a chunk. Each attribute of the search schema is a column of doubles:
 * a number itself, the hash of a string or binary, or NaN if it is missing. Results are checked again on the rows.
 */
import type { Comparator, Condition, Operand } from '../../data/expression/bound.ts'
import type { AttributeValue } from '../../data/model/item.ts'
import { CHUNK } from './kernel.ts'

/** Returns 1 or 0 for each slot. The chunk's columns begin at `first`. The next call reuses the result. */
export type ChunkFilter = (doubles: Float64Array, first: number) => Uint8Array

const MIRRORED = { '=': '=', '<>': '<>', '<': '>', '<=': '>=', '>': '<', '>=': '<=' } as const

export function columnValue(value: AttributeValue | undefined): number {
  if (value === undefined) return Number.NaN
  return value.N === undefined ? textHash((value.S ?? value.B)!) : Number(value.N)
}

/** `names` lists the columns. The condition has passed the checks of data/expression/search-condition.ts. */
export function compileFilter(condition: Condition, names: string[]): ChunkFilter {
  const compile = (part: Condition) => compileFilter(part, names)
  switch (condition.kind) {
    case 'and':
    case 'or':
      return combined(condition.terms.map(compile), condition.kind === 'or')
    case 'not':
      return negated(compile(condition.term))
    case 'compare':
      return comparison(condition.comparator, condition.left, condition.right, names)
    case 'between': {
      const { operand, low, high } = condition
      if ('path' in operand) return within(columnOf(operand, names), constantOf(low), constantOf(high))
      // One of the two limits is the attribute, and the other is a constant.
      const [attribute, comparator, isPossible] =
        'path' in low
          ? [low, '<=' as const, constantOf(operand) <= constantOf(high)]
          : [high, '>=' as const, constantOf(operand) >= constantOf(low)]
      return isPossible ? comparison(comparator, attribute, operand, names) : always(0)
    }
    case 'in': {
      const { operand, choices } = condition
      if ('path' in operand) return among(columnOf(operand, names), new Set(choices.map(constantOf)))
      const isListed = choices.some(choice => 'value' in choice && constantOf(choice) === constantOf(operand))
      return isListed ? always(1) : comparison('=', choices.find(choice => 'path' in choice)!, operand, names)
    }
    case 'exists':
      return within(columnOf(condition, names), -Infinity, Infinity)
    case 'notExists':
      return negated(compile({ kind: 'exists', path: condition.path }))
    default:
      throw new Error(`a search condition cannot contain ${condition.kind}`)
  }
}

function comparison(comparator: Comparator, left: Operand, right: Operand, names: string[]): ChunkFilter {
  if ('path' in right) return comparison(MIRRORED[comparator], right, left, names)
  if (comparator === '<>') return negated(comparison('=', left, right, names))
  const value = constantOf(right)
  const low = comparator.startsWith('<') ? -Infinity : value
  const high = comparator.startsWith('>') ? Infinity : value
  return within(columnOf(left, names), low, high, comparator.endsWith('=') ? Number.NaN : value)
}

function within(column: number, low: number, high: number, excluded = Number.NaN): ChunkFilter {
  const result = new Uint8Array(CHUNK)
  return (doubles, first) => markWithin(result, doubles, first + column, low, high, excluded)
}

function markWithin(result: Uint8Array, doubles: Float64Array, at: number, low: number, high: number, but: number) {
  for (let slot = 0; slot < CHUNK; slot++) {
    const value = doubles[at + slot]!
    result[slot] = +(value >= low) & +(value <= high) & +(value !== but)
  }
  return result
}

function among(column: number, values: Set<number>): ChunkFilter {
  const result = new Uint8Array(CHUNK)
  return (doubles, first) => {
    for (let slot = 0; slot < CHUNK; slot++) result[slot] = +values.has(doubles[first + column + slot]!)
    return result
  }
}

function always(value: number): ChunkFilter {
  const result = new Uint8Array(CHUNK)
  return () => result.fill(value)
}

function negated(filter: ChunkFilter): ChunkFilter {
  return (doubles, first) => {
    const result = filter(doubles, first)
    for (let slot = 0; slot < CHUNK; slot++) result[slot]! ^= 1
    return result
  }
}

function combined([head, ...rest]: ChunkFilter[], isAny: boolean): ChunkFilter {
  return (doubles, first) => {
    const result = head!(doubles, first)
    for (const filter of rest) {
      if (!result.includes(isAny ? 0 : 1)) break
      const other = filter(doubles, first)
      if (isAny) for (let slot = 0; slot < CHUNK; slot++) result[slot]! |= other[slot]!
      else for (let slot = 0; slot < CHUNK; slot++) result[slot]! &= other[slot]!
    }
    return result
  }
}

function columnOf(operand: Operand, names: string[]): number {
  return CHUNK * names.indexOf((operand as { path: string[] }).path[0]!)
}

function constantOf(operand: Operand): number {
  return columnValue((operand as { value: AttributeValue }).value)
}

/** Returns 52 bits, from two independent multiplicative hashes. */
function textHash(text: string): number {
  let [low, high] = [text.length, ~text.length]
  for (let i = 0; i < text.length; i++) {
    low = Math.imul(low ^ (low >>> 15) ^ text.charCodeAt(i), 0x85ebca6b)
    high = Math.imul(high ^ (high >>> 13) ^ text.charCodeAt(i), 0xc2b2ae35)
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0)
}
