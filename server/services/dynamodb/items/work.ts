/** Estimates the work of item operations for the fair queue, before their handlers have validated the input. */
import type { Work } from '../../../gateway/operation.ts'

type Statement = { Statement?: string }

const SELECT = /^\s*select\b/i
const STATEMENT_TABLE = /\b(?:from|into|update)\s*(?:"([^"]{1,255})"|(?<=\s)(\w+))/i

export function singleWork(kind: Work['kind']): (input: { TableName: string }) => Work {
  return ({ TableName }) => ({ table: TableName, kind, items: 1 })
}

export function batchWork(kind: Work['kind']) {
  return ({
    RequestItems = {},
  }: {
    RequestItems?: Record<string, { length?: number; Keys?: unknown[] } | null>
  }): Work => ({
    table: Object.keys(RequestItems)[0],
    kind,
    items: Object.values(RequestItems).reduce((sum, part) => sum + ((part?.Keys ?? part)?.length ?? 0), 0),
  })
}

export function transactionWork(kind: Work['kind']) {
  return ({ TransactItems }: { TransactItems: (Record<string, { TableName?: string } | null> | null)[] }): Work => {
    const action = Object.values(TransactItems[0] ?? {}).find(each => typeof each?.TableName === 'string')
    return { table: action?.TableName, kind, items: TransactItems.length, isTransaction: true }
  }
}

/** The statement is not parsed yet. A wrong guess of its table affects only where it waits. */
export function statementWork(list: (Statement | null)[], readKind: Work['kind']): Work {
  const text = list[0]?.Statement ?? ''
  const [, quoted, plain] = STATEMENT_TABLE.exec(text) ?? []
  return { table: quoted ?? plain, kind: SELECT.test(text) ? readKind : 'write', items: list.length }
}
