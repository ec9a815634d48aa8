/** Adds usage reports to the monthly records. All commits are guarded, so any process may do this at any time. */

import { DEFAULT_ACCOUNT, parseQualifiedName } from '../../data/model/account.ts'
import type { NamespaceRecord } from '../../gateway/access/accounts.ts'
import { NAMESPACES, TABLE_CLAIMS } from '../../ports/metadata/keys.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import {
  chunksOf,
  dateOf,
  LINES_PER_REPORT,
  MEASURES,
  type MonthRecord,
  type Receipt,
  type UsageLine,
  type UsageReport,
  usageKeys,
} from './records.ts'

/** `months` is the number of months that are kept, including the current one. */
export type UsageLedger = { metadata: Pick<Metadata, 'get' | 'list' | 'commit'>; region: string; months: number }

type DatedLine = UsageLine & { month: string; day: number }
/** The reports of one commit, and their lines by the key of the monthly record. */
type Batch = { reports: MetadataEntry[]; lines: Map<string, DatedLine[]> }

const RECEIPT_LIFETIME_MS = 7 * 86_400_000
const MAX_ATTEMPTS = 3

/** Reports that still conflict after a few attempts are left for the next call. Errors: MetadataUnavailable. */
export async function bookReports(ledger: UsageLedger): Promise<void> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const reports = await ledger.metadata.list(usageKeys(ledger.region).reports)
    if (reports.length === 0) return
    const namespaces = await namespacesByAccount(ledger)
    let isDone = true
    for (const batch of batchesOf(reports, ledger)) isDone &&= await book(batch, namespaces, ledger)
    if (isDone) return
  }
}

function* batchesOf(reports: MetadataEntry[], { region, months }: UsageLedger): Iterable<Batch> {
  let batch: Batch = { reports: [], lines: new Map() }
  for (const entry of reports) {
    if (batch.lines.size + batch.reports.length > LINES_PER_REPORT) {
      yield batch
      batch = { reports: [], lines: new Map() }
    }
    batch.reports.push(entry)
    if (months === 0) continue
    const { from, to, lines } = JSON.parse(entry.value) as UsageReport
    const date = dateOf((from + to) / 2)
    const month = date.slice(0, 7)
    const day = Number(date.slice(8))
    for (const line of lines) {
      const key = usageKeys(region).tablesOf(month) + line.table
      if (!batch.lines.has(key)) batch.lines.set(key, [])
      batch.lines.get(key)!.push({ ...line, month, day })
    }
  }
  yield batch
}

async function book(
  batch: Batch,
  namespaces: Map<string, string>,
  { metadata, region }: UsageLedger,
): Promise<boolean> {
  const update = async ([key, lines]: [string, DatedLine[]]) => {
    const { table, month } = lines[0]!
    const [entry, claim] = await Promise.all([metadata.get(key), metadata.get(TABLE_CLAIMS + table)])
    const claimed = claim && (JSON.parse(claim.value) as { namespace?: string }).namespace
    const record: MonthRecord = entry ? JSON.parse(entry.value) : {}
    for (const line of lines) addLine(record, line, namespaces.get(parseQualifiedName(table).account) ?? claimed)
    return { key, version: entry?.version ?? 0, value: JSON.stringify(record), month }
  }
  const updates = await Promise.all([...batch.lines].map(update))
  const monthKeys = new Set(updates.map(({ month }) => usageKeys(region).months + month))
  return metadata.commit({
    guards: [...batch.reports, ...updates].map(({ key, version }) => ({ key, version })),
    puts: [...updates.map(({ key, value }) => ({ key, value })), ...[...monthKeys].map(key => ({ key, value: '{}' }))],
    deletes: batch.reports.map(({ key }) => key),
  })
}

/** A table that has lost its resource stays in the namespace that it had last. */
function addLine(record: MonthRecord, line: DatedLine, namespace: string | undefined): void {
  const before = record[line.day]?.amounts ?? []
  record[line.day] = {
    namespace: namespace ?? Object.values(record).at(-1)?.namespace,
    amounts: MEASURES.map((measure, i) => Number(((before[i] ?? 0) + (line[measure] ?? 0)).toFixed(9))),
  }
}

/** The default account is left out, because namespaces can share it. */
async function namespacesByAccount({ metadata }: UsageLedger): Promise<Map<string, string>> {
  const entries = await metadata.list(NAMESPACES)
  const namespaces = new Map(
    entries.map(({ key, value }) => [(JSON.parse(value) as NamespaceRecord).account, key.slice(NAMESPACES.length)]),
  )
  namespaces.delete(DEFAULT_ACCOUNT)
  return namespaces
}

/** Returns the months that have records, as `YYYY-MM`, oldest first. */
export async function recordedMonths({ metadata, region }: UsageLedger): Promise<string[]> {
  const { months } = usageKeys(region)
  return (await metadata.list(months)).map(({ key }) => key.slice(months.length))
}

/** Deletes expired months and the receipts of processes that have long been silent. Errors: MetadataUnavailable. */
export async function pruneLedger(ledger: UsageLedger, now: number): Promise<void> {
  const { metadata, region, months } = ledger
  const keys = usageKeys(region)
  const today = new Date(now)
  const oldest = dateOf(Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - months + 1)).slice(0, 7)
  const remove = async (expired: { key: string }[]) => {
    for (const chunk of chunksOf(expired, LINES_PER_REPORT))
      await metadata.commit({ guards: [], deletes: chunk.map(({ key }) => key) })
  }
  for (const month of await recordedMonths(ledger))
    if (month < oldest) await remove([...(await metadata.list(keys.tablesOf(month))), { key: keys.months + month }])
  const receipts = await metadata.list(keys.receipts)
  await remove(receipts.filter(({ value }) => now - (JSON.parse(value) as Receipt).at > RECEIPT_LIFETIME_MS))
}
