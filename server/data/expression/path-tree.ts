/** A prefix tree of document paths. */
import type { Path } from './bound.ts'

export type PathTree<Leaf> = {
  /** The first path that reached this node. */
  path: Path
  /** The leaf is set where a path ends. Such a node has no branches. */
  leaf?: Leaf
  branches: Map<string | number, PathTree<Leaf>>
  /** The first branch with a map key and the first with a list index. */
  byName?: PathTree<Leaf>
  byIndex?: PathTree<Leaf>
}

/** Two incompatible paths of one expression, in text order. */
export type Collision = { kind: 'overlap' | 'conflict'; paths: [Path, Path] }

export function emptyTree<Leaf>(): PathTree<Leaf> {
  return { path: [], branches: new Map() }
}

/**
 * Adds a path. Two paths overlap if one is a prefix of the other; the new one is then not added. They conflict if one
 * treats a value as a map and the other as a list.
 */
export function addPath<Leaf>(tree: PathTree<Leaf>, path: Path, leaf: Leaf): Collision | undefined {
  let node = tree
  let collision: Collision | undefined
  for (const element of path) {
    if (node.leaf !== undefined) return { kind: 'overlap', paths: [node.path, path] }
    let next = node.branches.get(element)
    if (next === undefined) {
      const isIndex = typeof element === 'number'
      const other = isIndex ? node.byName : node.byIndex
      if (other !== undefined) collision ??= { kind: 'conflict', paths: [other.path, path] }
      next = { path, branches: new Map() }
      node.branches.set(element, next)
      if (isIndex) node.byIndex ??= next
      else node.byName ??= next
    }
    node = next
  }
  if (node.leaf !== undefined || node.branches.size > 0) return { kind: 'overlap', paths: [node.path, path] }
  node.leaf = leaf
  return collision
}
