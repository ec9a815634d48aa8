/** Puts a check that needs no accounting in front of items and transactions. */
import type { Database } from '../../cluster/state/database.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { CheckCommand, WriteCommand } from '../../engine/partition/command.ts'

export type DataPlane = Pick<Database, 'items' | 'transactions'>

export type Action = 'read' | (WriteCommand | CheckCommand)['kind']

/** Returns the error that refuses an action, if any. `index` is the id of the global index that is read. */
export type Screen = (table: TableRecord, action: Action, index?: string) => Error | undefined

export function screened({ items, transactions }: DataPlane, screen: Screen): DataPlane {
  const refuse = (table: TableRecord, action: Action, index?: string) => {
    const error = screen(table, action, index)
    return error && Promise.reject(error)
  }
  /** Each table of a transaction is screened once, with the action that can make it grow if there is one. */
  const refuseAny = (parts: { table: TableRecord; command?: { kind: Action } }[]) => {
    for (const [table, own] of Map.groupBy(parts, part => part.table)) {
      const actions = own.map(({ command }) => command?.kind ?? 'read')
      const refusal = refuse(table, actions.find(canGrow) ?? actions[0]!)
      if (refusal) return refusal
    }
    return undefined
  }
  return {
    items: {
      get: (table, key, consistent, continues) =>
        (!continues && refuse(table, 'read')) || items.get(table, key, consistent, continues),
      search: (table, index, hashes, request) =>
        refuse(table, 'read', index.id) ?? items.search(table, index, hashes, request),
      write: (table, command) => refuse(table, command.kind) ?? items.write(table, command),
      together: start => items.together(start),
      range(table, target, request, consistent, continues) {
        const index = target && 'globalIndex' in target ? target.globalIndex.id : undefined
        return (
          (!continues && refuse(table, 'read', index)) || items.range(table, target, request, consistent, continues)
        )
      },
    },
    transactions: {
      write: (actions, token) => refuseAny(actions) ?? transactions.write(actions, token),
      read: gets => refuseAny(gets) ?? transactions.read(gets),
    },
  }
}

export function canGrow(action: Action): boolean {
  return action === 'put' || action === 'update'
}
