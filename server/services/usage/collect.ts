/** The controller's part of usage: it samples what is charged by time, and books all reports. */

import type { AllTables } from '../../cluster/router/all-tables.ts'
import { qualifiedName } from '../../data/model/account.ts'
import type { TableRecord } from '../../data/model/table.ts'
import { bookReports, pruneLedger, type UsageLedger } from './ledger.ts'
import { chunksOf, reportEntries, type UsageLine, usageKeys } from './records.ts'
import type { SizeOf, TableSizes } from './table-sizes.ts'

type Sources = { tables: Pick<AllTables, 'records'>; sizes: Pick<TableSizes, 'sample'> }

const HOUR_MS = 3_600_000
const SAMPLE_MS = 300_000
/** A longer gap between samples means that the service was not running, which is not charged. */
const MAX_GAP_MS = 3 * SAMPLE_MS
const CONCURRENT_TABLES = 16

/** Errors: MetadataUnavailable. */
export async function collectUsage(ledger: UsageLedger, { tables, sizes }: Sources, now: number): Promise<void> {
  const { metadata, region } = ledger
  const key = usageKeys(region).sampled
  const entry = await metadata.get(key)
  const last = Number(entry?.value ?? 0)
  const to = now - (now % SAMPLE_MS)
  if (to > last) {
    const from = to - last > MAX_GAP_MS ? to - SAMPLE_MS : last
    const lines: UsageLine[] = []
    const existing = ledger.months === 0 ? [] : tables.records().filter(({ createdAt }) => createdAt < to)
    const sizeOf = await sizes.sample()
    for (const chunk of chunksOf(existing, CONCURRENT_TABLES))
      lines.push(
        ...(await Promise.all(chunk.map(table => sample(table, sizeOf, to - Math.max(from, table.createdAt))))),
      )
    await metadata.commit({
      guards: [{ key, version: entry?.version ?? 0 }],
      puts: [{ key, value: String(to) }, ...reportEntries(region, `sample/${to}`, { from, to, lines })],
    })
    await pruneLedger(ledger, now)
  }
  await bookReports(ledger)
}

async function sample(table: TableRecord, sizeOf: SizeOf, ms: number): Promise<UsageLine> {
  const bytes = await sizeOf(table)
  const units = (access: 'read' | 'write') =>
    [table, ...table.globalIndexes].reduce((sum, { throughput }) => sum + throughput[access], 0)
  const hours = ms / HOUR_MS
  return {
    table: qualifiedName(table),
    provisionedReadUnitHours: units('read') * hours,
    provisionedWriteUnitHours: units('write') * hours,
    storageGibHours: (bytes / 2 ** 30) * hours,
  }
}
