/** Turns stored items into the items that a read returns. Storage nodes and API servers share this. */
import { attributePicker } from '../model/attribute-picker.ts'
import type { Item } from '../model/item.ts'
import type { Condition, Path, ProjectionPaths } from './bound.ts'
import { compileCondition } from './condition.ts'
import { conditionPaths } from './paths.ts'
import { compileProjection } from './projection.ts'

/** With `isCount`, the caller needs only the number of the items that pass. */
export type View = { filter?: Condition; projection?: ProjectionPaths; isCount?: boolean }

/** Returns the JSON of the item as it is returned, or undefined if it does not pass. */
export type Show = (json: Buffer) => Buffer | undefined

/** Returns undefined if every item is returned as it is. */
export function compileView({ filter, projection, isCount }: View): Show | undefined {
  const shown = isCount ? undefined : projection
  const paths = [...(filter ? conditionPaths(filter) : []), ...(shown ?? [])]
  return showWith(paths, filter && compileCondition(filter), shown && compileProjection(shown))
}

/** Both functions may look only at `paths`, because no other attribute is parsed. */
export function showWith(
  paths: Path[],
  passes: ((item: Item) => boolean) | undefined,
  project: ((item: Item) => Item) | undefined,
): Show | undefined {
  if (!passes && !project) return undefined
  const pick = attributePicker(paths.map(path => path[0] as string))
  return json => {
    const item = pick(json)
    if (passes && !passes(item)) return undefined
    return project ? Buffer.from(JSON.stringify(project(item))) : json
  }
}
