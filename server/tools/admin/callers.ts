/** The part of `tavola top` that shows who uses the capacity of an account, and its costliest and slowest requests. */

import { section } from '../../cluster/controller/status-text.ts'
import type { RequestSample, Use } from '../../telemetry/callers/rows.ts'
import type { CallerReport } from '../../telemetry/history/cluster-history.ts'
import type { ApiClient } from './api-client.ts'

const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
const FRACTIONAL = new Intl.NumberFormat('en-US', { maximumFractionDigits: 1 })

/** Without `account`, it reads that of the key. Errors: FatalError. */
export async function readCallers(api: ApiClient, account?: string, table?: string): Promise<string> {
  const query = table === undefined ? '' : `?table=${encodeURIComponent(table)}`
  return callersText(JSON.parse(await api.get(account, `/table-callers${query}`)))
}

export function callersText(report: CallerReport & { account: string }): string {
  const { account, servers, answered, isPartial, since, callers } = report
  const scope = `account ${account} since ${timeOf(since)} UTC`
  const rows = callers.map(row => [
    callerOf(row),
    row.operation,
    row.table,
    withShare(row, callers, 'readUnits'),
    withShare(row, callers, 'writeUnits'),
    rounded(row.requests),
    rounded(row.throttled),
    ...itemCells(row),
  ])
  const head = ['caller', 'operation', 'table', 'read units', 'write units', 'requests', 'throttled']
  return [
    answered < servers && `Only ${answered} of ${servers} API servers answered, so the figures are incomplete.\n`,
    isPartial && 'The account uses so many tables that the quietest are left out.\n',
    section(`Callers of ${scope}`, [...head, 'scanned', 'returned'], rows) ||
      `No requests for items were counted in ${scope}. A request appears within five seconds.\n`,
    requestsText('Most expensive requests', report.costliest),
    requestsText('Slowest requests', report.slowest),
  ]
    .filter(Boolean)
    .join('\n')
}

export function rounded(value: number): string {
  return (value < 100 ? FRACTIONAL : WHOLE).format(value)
}

/** Escapes the characters with which a user's text could control the terminal. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)
}

function requestsText(title: string, requests: RequestSample[]): string {
  const rows = requests.map(request => [
    timeOf(request.time),
    callerOf(request),
    request.operation,
    request.table,
    printable(request.index ?? '-'),
    rounded(unitsOf(request)),
    rounded(request.ms),
    ...itemCells(request),
    printable(request.expression),
  ])
  const head = ['time', 'caller', 'operation', 'table', 'index', 'units', 'ms', 'scanned', 'returned', 'expression']
  return section(title, head, rows)
}

/** Reads and writes have separate limits, so each has its own shares. */
function withShare(row: Use, all: Use[], kind: 'readUnits' | 'writeUnits'): string {
  const total = all.reduce((sum, each) => sum + each[kind], 0)
  return row[kind] === 0 ? '0' : `${rounded(row[kind])} (${Math.round((100 * row[kind]) / total)}%)`
}

function itemCells({ scanned, returned }: Use): string[] {
  return scanned === 0 ? ['-', '-'] : [rounded(scanned), rounded(returned)]
}

function callerOf({ caller }: { caller: string }): string {
  return printable(caller.replace(/^arn:aws:iam::\d+:/, ''))
}

function unitsOf({ readUnits, writeUnits }: Use): number {
  return readUnits + writeUnits
}

function timeOf(seconds: number): string {
  return new Date(seconds * 1000).toISOString().slice(11, 19)
}
