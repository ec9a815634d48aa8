/** Projects an item onto the paths of a SELECT. */
import { valueAt } from '../expression/paths.ts'
import { type Item, setOwn } from '../model/item.ts'
import type { Selected } from './syntax.ts'

/** Missing paths are omitted. The result shares its values with the item. */
export function compileSelection(selected: Selected[]): (item: Item) => Item {
  return item => {
    const result: Item = {}
    for (const { name, path } of selected) {
      const value = valueAt(item, path)
      if (value !== undefined) setOwn(result, name, value)
    }
    return result
  }
}
