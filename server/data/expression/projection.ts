/** Applies projections to items. */
import { type AttributeValue, getOwn, type Item, setOwn } from '../model/item.ts'
import type { ProjectionPaths } from './bound.ts'
import { addPath, emptyTree, type PathTree } from './path-tree.ts'

/**
 * Selects the paths from an item and keeps their nesting. Missing paths are omitted, and selected list elements are
 * compacted in list order. The result shares values with the item.
 */
export function projectItem(paths: ProjectionPaths, item: Item): Item {
  return compileProjection(paths)(item)
}

/** Compiles a projection for use on many items. If paths overlap, the first one wins. */
export function compileProjection(paths: ProjectionPaths): (item: Item) => Item {
  if (paths.every(path => path.length === 1)) {
    if (paths.length <= FEW_NAMES) return item => projectAttributes(paths, item)
    const names = new Set(paths.map(path => path[0] as string))
    return item => selectAttributes(names, item)
  }
  const tree = emptyTree<true>()
  for (const path of paths) addPath(tree, path, true)
  return item => projectMap(tree, item)
}

/** Above this count it is faster to iterate over the item, because AttributesToGet has no length limit. */
const FEW_NAMES = 32

function selectAttributes(names: Set<string>, item: Item): Item {
  const result: Item = {}
  for (const name in item) if (names.has(name)) setOwn(result, name, item[name]!)
  return result
}

function projectAttributes(paths: ProjectionPaths, item: Item): Item {
  const result: Item = {}
  for (const path of paths) {
    const name = path[0] as string
    const value = getOwn(item, name)
    if (value !== undefined) setOwn(result, name, value)
  }
  return result
}

function projectMap(tree: PathTree<true>, map: Item): Item {
  const result: Item = {}
  for (const [name, branch] of tree.branches) {
    if (typeof name !== 'string') continue
    const value = getOwn(map, name)
    const part = value === undefined ? undefined : projectValue(branch, value)
    if (part !== undefined) setOwn(result, name, part)
  }
  return result
}

/** Returns the selected part of a value, or undefined if no path matches. */
function projectValue(tree: PathTree<true>, value: AttributeValue): AttributeValue | undefined {
  if (tree.leaf) return value
  if (value.M !== undefined) {
    const part = projectMap(tree, value.M)
    for (const _ in part) return { M: part }
    return undefined
  }
  if (value.L === undefined) return undefined
  const part = projectList(tree, value.L)
  return part.length === 0 ? undefined : { L: part }
}

function projectList(tree: PathTree<true>, list: AttributeValue[]): AttributeValue[] {
  const indexes = [...tree.branches.keys()].filter(key => typeof key === 'number')
  return indexes
    .filter(index => index < list.length)
    .sort((a, b) => a - b)
    .flatMap(index => projectValue(tree.branches.get(index)!, list[index]!) ?? [])
}
