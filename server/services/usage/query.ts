/** Answers `GET /admin/usage` and formats its rows. */
import { parseQualifiedName } from '../../data/model/account.ts'
import { validation } from '../../data/model/errors.ts'
import { bookReports, recordedMonths, type UsageLedger } from './ledger.ts'
import { type Amounts, dateOf, MEASURES, type MonthRecord, usageKeys } from './records.ts'

/** `from` and `to` are inclusive, and each is a day or a month. */
export type UsageQuery = {
  period: 'day' | 'month'
  by: 'table' | 'namespace'
  from: string
  to: string
  namespace?: string
}

export type UsageRow = { period: string; namespace: string; account: string; table?: string } & Amounts

const MAX_ROWS = 200_000

/** The default is the current month, by day and table. Errors: ValidationException. */
export function parseQuery(parameters: URLSearchParams, now: number): UsageQuery {
  const {
    period = 'day',
    by = 'table',
    to = dateOf(now),
    from = to.slice(0, 7),
    namespace,
  } = Object.fromEntries(parameters)
  if (period !== 'day' && period !== 'month') throw validation("'period' must be day or month")
  if (by !== 'table' && by !== 'namespace') throw validation("'by' must be table or namespace")
  if (!isDate(from) || !isDate(to)) throw validation("'from' and 'to' must be dates such as 2027-01-31 or 2027-01")
  if (from.slice(0, to.length) > to) throw validation("'from' must not be after 'to'")
  return { period, by, from, to, namespace }
}

function isDate(text: string): boolean {
  const time = Date.parse(text)
  return /^\d{4}-\d\d(-\d\d)?$/.test(text) && !Number.isNaN(time) && dateOf(time).startsWith(text)
}

/** Returns the rows sorted by their labels. Errors: ValidationException for too many rows; MetadataUnavailable. */
export async function queryUsage(ledger: UsageLedger, query: UsageQuery): Promise<UsageRow[]> {
  await bookReports(ledger)
  const rows = new Map<string, UsageRow>()
  for (const month of await recordedMonths(ledger)) {
    if (month < query.from.slice(0, 7) || month > query.to) continue
    const prefix = usageKeys(ledger.region).tablesOf(month)
    for (const { key, value } of await ledger.metadata.list(prefix)) {
      addRecord(rows, query, month, key.slice(prefix.length), JSON.parse(value))
      if (rows.size > MAX_ROWS) throw validation(`The report has more than ${MAX_ROWS} rows. Ask for a shorter time.`)
    }
  }
  for (const row of rows.values()) for (const measure of MEASURES) row[measure] = Number(row[measure].toFixed(6))
  return [...rows.keys()].sort().map(key => rows.get(key)!)
}

function addRecord(
  rows: Map<string, UsageRow>,
  query: UsageQuery,
  month: string,
  table: string,
  record: MonthRecord,
): void {
  const { account, name } = parseQualifiedName(table)
  for (const [day, { namespace = '', amounts }] of Object.entries(record)) {
    const date = `${month}-${day.padStart(2, '0')}`
    if (date < query.from || date.slice(0, query.to.length) > query.to) continue
    if (query.namespace !== undefined && query.namespace !== namespace) continue
    const labels = {
      period: query.period === 'day' ? date : month,
      namespace,
      account,
      ...(query.by === 'table' && { table: name }),
    }
    const key = Object.values(labels).join(' ')
    const row = rows.get(key) ?? (labels as UsageRow)
    for (const [i, measure] of MEASURES.entries()) row[measure] = (row[measure] ?? 0) + (amounts[i] ?? 0)
    rows.set(key, row)
  }
}

/** No field needs quotes, because the names of tables and namespaces contain no commas, quotes or line breaks. */
export function usageCsv(rows: UsageRow[], by: UsageQuery['by']): string {
  const columns = (['period', 'namespace', 'account', 'table', ...MEASURES] as const).filter(
    column => column !== 'table' || by === 'table',
  )
  return [columns, ...rows.map(row => columns.map(column => row[column]))].map(fields => `${fields.join()}\n`).join('')
}
