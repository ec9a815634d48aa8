/**
 * Evaluates a search condition for all vectors of a chunk, on a column of doubles for each attribute of the search
 * schema. Where the doubles cannot decide, the vector stays a candidate, because results are checked again on the rows.
 */
import type { Comparator, Condition, Operand } from '../../data/expression/bound.ts'
import { compareScalars, equalValues } from '../../data/model/compare.ts'
import type { AttributeValue } from '../../data/model/item.ts'
import { columnValue, isAmbiguous } from './column-value.ts'
import { CHUNK } from './kernel.ts'

/** Returns 1 or 0 for each slot. The chunk's columns begin at `first`. The next call reuses the result. */
export type ChunkFilter = (doubles: Float64Array, first: number) => Uint8Array

const MIRRORED = { '=': '=', '<>': '<>', '<': '>', '<=': '>=', '>': '<', '>=': '<=' } as const

/**
 * `names` lists the columns. The condition has passed the checks of data/expression/search-condition.ts. An undecided
 * comparison gives `inDoubt`, which each NOT reverses, so that the whole condition passes it.
 */
export function compileFilter(condition: Condition, names: string[], inDoubt = true): ChunkFilter {
  const compile = (part: Condition) => compileFilter(part, names, inDoubt)
  const compare = (left: Operand, comparator: Comparator, right: Operand) =>
    comparison(comparator, left, right, names, inDoubt)
  switch (condition.kind) {
    case 'and':
    case 'or':
      return combined(condition.terms.map(compile), condition.kind === 'or')
    case 'not':
      return negated(compileFilter(condition.term, names, !inDoubt))
    case 'compare':
      return compare(condition.left, condition.comparator, condition.right)
    case 'between': {
      const { operand, low, high } = condition
      if ('path' in operand) return combined([compare(operand, '>=', low), compare(operand, '<=', high)], false)
      // One of the two limits is the attribute, and the other is a constant.
      const isOrdered = (a: Operand, b: Operand) => compareScalars(constantOf(a), constantOf(b))! <= 0
      if ('path' in low) return isOrdered(operand, high) ? compare(low, '<=', operand) : always(0)
      return isOrdered(low, operand) ? compare(high, '>=', operand) : always(0)
    }
    case 'in': {
      const { operand, choices } = condition
      if ('path' in operand) {
        const values = choices.map(constantOf).filter(value => inDoubt || !isAmbiguous(value))
        return among(columnOf(operand, names), new Set(values.map(columnValue)))
      }
      const isListed = choices.some(choice => 'value' in choice && equalValues(choice.value, constantOf(operand)))
      return isListed ? always(1) : compare(choices.find(choice => 'path' in choice)!, '=', operand)
    }
    case 'exists':
      return within(columnOf(condition, names), -Infinity, Infinity)
    case 'notExists':
      return negated(compile({ kind: 'exists', path: condition.path }))
    default:
      throw new Error(`a search condition cannot contain ${condition.kind}`)
  }
}

function comparison(
  comparator: Comparator,
  left: Operand,
  right: Operand,
  names: string[],
  inDoubt: boolean,
): ChunkFilter {
  if ('path' in right) return comparison(MIRRORED[comparator], right, left, names, inDoubt)
  if (comparator === '<>') return negated(comparison('=', left, right, names, !inDoubt))
  const value = columnValue(constantOf(right))
  const low = comparator.startsWith('<') ? -Infinity : value
  const high = comparator.startsWith('>') ? Infinity : value
  const passesEqual = isAmbiguous(constantOf(right)) ? inDoubt : comparator.endsWith('=')
  return within(columnOf(left, names), low, high, passesEqual ? Number.NaN : value)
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

function constantOf(operand: Operand): AttributeValue {
  return (operand as { value: AttributeValue }).value
}
