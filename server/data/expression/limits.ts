/** The limits on the operators of an expression, and on the values that a condition or filter uses. */
import { refusals } from '../model/error-texts.ts'
import { sizeOf } from '../model/size.ts'
import { checkItemSize, MAX_ITEM_SIZE } from '../model/value.ts'
import { type Label, refusal } from './draft.ts'
import type { Scope } from './scope.ts'
import type { Parsed } from './syntax.ts'

const MAX_OPERATORS = 300

export function checkOperators(label: Label | undefined, { operators = 0 }: Parsed<unknown>): void {
  if (operators <= MAX_OPERATORS) return
  throw refusal(label, `The expression contains too many operators; operator count: ${operators}`)
}

/** A list or map in a bound condition or filter must fit into an item. `checkUpdateSize` limits those of an update. */
export function checkValueSizes({ values, valueBytes = 0 }: Scope, { references }: Parsed<unknown>): void {
  // Most requests are too small to reach the limit, and their values are not measured again.
  if (valueBytes <= MAX_ITEM_SIZE) return
  for (const reference of references) {
    const value = values[reference]
    if (value?.L !== undefined || value?.M !== undefined) checkItemSize(sizeOf(value), refusals.itemTooLarge)
  }
}
