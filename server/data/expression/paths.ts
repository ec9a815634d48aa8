/** Reads, formats and collects document paths, and checks them against key attributes. */
import { invalidParameter, validation } from '../model/errors.ts'
import { type AttributeValue, getOwn, type Item } from '../model/item.ts'
import type { Condition, Operand, Path, SetValue, Update } from './bound.ts'

/** A document path has at most this many elements. */
export const MAX_DEPTH = 32

/** The value at the path, if there is one. */
export function valueAt(item: Item, path: Path): AttributeValue | undefined {
  let value = getOwn(item, path[0] as string)
  for (let i = 1; i < path.length && value !== undefined; i++) {
    const element = path[i]!
    if (typeof element === 'number') value = value.L?.[element]
    else value = value.M === undefined ? undefined : getOwn(value.M, element)
  }
  return value
}

/** Formats a path for error messages: `[a, b, [0]]`. */
export function printPath(path: Path): string {
  return `[${path.map(element => (typeof element === 'number' ? `[${element}]` : element)).join(', ')}]`
}

export function samePath(a: Path, b: Path): boolean {
  return a.length === b.length && a.every((element, i) => element === b[i])
}

/** All paths that a condition reads. */
export function conditionPaths(condition: Condition): Path[] {
  switch (condition.kind) {
    case 'and':
    case 'or':
      return condition.terms.flatMap(conditionPaths)
    case 'not':
      return conditionPaths(condition.term)
    case 'compare':
      return operandPaths([condition.left, condition.right])
    case 'between':
      return operandPaths([condition.operand, condition.low, condition.high])
    case 'in':
      return operandPaths([condition.operand, ...condition.choices])
    case 'exists':
    case 'notExists':
      return [condition.path]
    case 'type':
      return operandPaths([condition.operand])
    case 'beginsWith':
      return operandPaths([condition.operand, condition.prefix])
    case 'contains':
      return operandPaths([condition.operand, condition.needle])
  }
}

/** Takes an array instead of rest arguments, because the legacy IN has no length limit. */
function operandPaths(operands: Operand[]): Path[] {
  const paths: Path[] = []
  for (let operand of operands) {
    while ('size' in operand) operand = operand.size
    if ('path' in operand) paths.push(operand.path)
  }
  return paths
}

/** Returns the paths that an update changes. */
export function updateTargets(update: Update): Path[] {
  const paths: Path[] = []
  for (const { path } of update.set) paths.push(path)
  for (const path of update.remove) paths.push(path)
  for (const { path } of update.add) paths.push(path)
  for (const { path } of update.delete) paths.push(path)
  return paths
}

/** Returns the paths that an update changes or reads. */
export function updatePaths(update: Update): Path[] {
  const paths = updateTargets(update)
  for (const { value } of update.set) addReadPaths(paths, value)
  return paths
}

function addReadPaths(paths: Path[], value: SetValue): void {
  if ('path' in value) paths.push(value.path)
  else if ('ifNotExists' in value) {
    paths.push(value.ifNotExists)
    addReadPaths(paths, value.otherwise)
  } else if ('append' in value) for (const part of value.append) addReadPaths(paths, part)
  else if ('sign' in value) for (const part of [value.left, value.right]) addReadPaths(paths, part)
}

/** Refuses nested paths into key attributes, which are scalars. */
export function checkKeyAccess(paths: Path[], keyNames: string[], label: 'Key' | 'Key:' | 'IndexKey:'): void {
  for (const path of paths) {
    const name = path[0] as string
    if (path.length === 1 || !keyNames.includes(name)) continue
    throw validation(
      `Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: ${label} ${name}`,
    )
  }
}

/** Refuses updates of the table's key attributes. */
export function checkUpdateTargets(update: Update, keyNames: string[]): void {
  for (const path of updateTargets(update)) {
    if (!keyNames.includes(path[0] as string)) continue
    throw invalidParameter(`Cannot update attribute ${path[0]}. This attribute is part of the key`)
  }
}

/** Refuses a filter on the key attributes of the queried table or index. */
export function checkFilterPaths(
  filter: Condition,
  keyNames: string[],
  label: 'Filter Expression' | 'QueryFilter',
): void {
  for (const path of conditionPaths(filter)) {
    if (!keyNames.includes(path[0] as string)) continue
    throw validation(`${label} can only contain non-primary key attributes: Primary key attribute: ${path[0]}`)
  }
}
