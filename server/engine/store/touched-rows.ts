/** Loads the rows that a change will read, so that applying it does not wait for the disk. Most changes read none. */
import { trimmedBy } from './changes.ts'
import type { Key } from './engines/engine.ts'
import type { TransactionRows } from './rows.ts'
import { withOldest } from './stamps.ts'
import type { StoreParts } from './store-parts.ts'
import { transactionKeys } from './transactions.ts'

export type Touched =
  | { kind: 'item' | 'expiry' | 'stamp'; key: Uint8Array }
  | ({ kind: 'transaction' } & TransactionRows)
  | { kind: 'changes'; upTo: bigint }
  | { kind: 'obsoleteStamps' }

/**
 * Resolves when the rows are in the engine's cache, or returns undefined if they are. It neither throws nor rejects,
 * because applying the change meets the same error and handles it.
 */
export function loadTouched({ loader, tables }: StoreParts, touched: Touched[]): Promise<unknown> | undefined {
  const keys: Key[] = []
  const loads: unknown[] = []
  const nothing = () => {}
  try {
    for (const one of touched) {
      if (one.kind === 'transaction') keys.push(...transactionKeys(tables, one))
      else if (one.kind === 'obsoleteStamps') loads.push(withOldest(tables, 'writes', nothing))
      else if (one.kind === 'changes')
        for (const name of ['change', 'changed_entry'] as const)
          loads.push(tables.get(name).load(trimmedBy(tables, one.upTo), {}, nothing, 'writes'))
      else keys.push((one.kind === 'item' ? tables.items() : tables.get(one.kind)).keyOf(one.key))
    }
    if (keys.length > 0) loads.push(loader.with(keys, nothing, 'writes'))
  } catch {
    // See above.
  }
  return loads.some(load => load instanceof Promise) ? Promise.allSettled(loads) : undefined
}
