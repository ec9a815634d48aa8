/** Checks that the history of each item is linearizable, as far as no crash may have lost writes. */
import { check } from '../../linearizability/checker.ts'
import type { Operation, Value } from '../../linearizability/history.ts'
import type { History } from '../history.ts'
import { itemRequest, valueIn } from '../requests.ts'
import type { CheckContext } from './checks.ts'

export function checkItems({ items, operations, crashedAt }: History, { ask }: Pick<CheckContext, 'ask'>): void {
  for (const key of new Set(operations.map(({ key }) => key))) {
    const { operation, input } = itemRequest(key, { kind: 'get' }, {})
    const called = operations.length * 2 + 1e9
    const value = valueIn(ask(operation, input).Item)
    items.operations.push({
      client: -1,
      key,
      op: { kind: 'get' },
      called,
      returned: called + 1,
      result: { kind: 'value', value },
    })
  }
  const verdict = check(crashedAt === undefined ? operations : knownAt(crashedAt, operations))
  if (!verdict.valid)
    throw new Error(
      `${verdict.key}: nothing explains ${JSON.stringify(verdict.operation)} of client ${verdict.operation.client}`,
    )
  if (crashedAt !== undefined)
    for (const ofKey of Map.groupBy(operations, ({ key }) => key).values()) checkWritten(ofKey)
}

/** Returns the history as the clients knew it at a moment. */
function knownAt(moment: number, operations: Operation[]): Operation[] {
  return operations
    .filter(({ called }) => called < moment)
    .map(each => ((each.returned ?? 0) < moment ? each : { ...each, returned: undefined, result: undefined }))
}

/** Any write may be lost, but each value that was seen must come from writes to its item that had begun by then. */
function checkWritten(operations: Operation[]): void {
  for (const reader of operations) {
    const { op, result, returned, key, client } = reader
    if (result === undefined || returned === undefined) continue
    let seen: Value = result.kind === 'value' ? result.value : undefined
    if (op.kind === 'putIf') seen = result.kind === 'refused' ? result.found?.value : op.expected
    if (seen === undefined) continue
    const writers = operations.filter(
      each => each !== reader && each.called < returned && each.result?.kind !== 'refused',
    )
    const isWritten =
      typeof seen === 'number'
        ? sumsOf(writers).has(seen - (op.kind === 'add' ? op.by : 0)) && seen !== 0
        : writers.some(({ op }) => 'value' in op && op.value === seen)
    if (!isWritten) throw new Error(`${key}: nobody wrote ${JSON.stringify(seen)}, which client ${client} has seen`)
  }
}

/** Returns the values of a counter to which any of the additions were applied, each at most once. */
function sumsOf(operations: Operation[]): Set<number> {
  const sums = new Set([0])
  for (const { op } of operations) if (op.kind === 'add') for (const sum of [...sums]) sums.add(sum + op.by)
  return sums
}
