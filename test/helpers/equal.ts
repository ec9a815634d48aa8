import { isDeepStrictEqual } from 'node:util'
import type { ExecutionContext } from 'ava'

/** Works like `t.deepEqual`, which takes seconds for a megabyte of binary values. */
export function equalLarge(t: ExecutionContext, actual: unknown, expected: unknown, message?: string): void {
  if (isDeepStrictEqual(actual, expected)) t.pass()
  else t.deepEqual(actual, expected, message)
}
