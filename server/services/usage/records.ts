/**
 * The records of usage. Each process that answers requests commits a report once per period. The controller adds the
 * reports to one record per table and month, and deletes them in the same commit, so that each is counted once.
 */

import { USAGE } from '../../ports/metadata/keys.ts'

/** The order is that of the stored arrays, so new measures go at the end. */
export const MEASURES = [
  'readUnits',
  'writeUnits',
  'onDemandReadUnits',
  'onDemandWriteUnits',
  'provisionedReadUnitHours',
  'provisionedWriteUnitHours',
  'storageGibHours',
] as const

export type Amounts = Record<(typeof MEASURES)[number], number>

/** The usage of a table, by its qualified name, or of one of its global indexes. */
export type UsageLine = Partial<Amounts> & { table: string; index?: string }

/** The times are epoch milliseconds. */
export type UsageReport = { from: number; to: number; lines: UsageLine[] }

/** The usage of one table in one month, by day of the month. `amounts` follows MEASURES. */
export type MonthRecord = Record<number, { namespace?: string; amounts: number[] }>

/** Names the last report that a process has committed. It shows whether a commit without an answer took effect. */
export type Receipt = { sequence: number; at: number }

export const LINES_PER_REPORT = 500

export function usageKeys(region: string) {
  const root = `${USAGE}${region}/`
  return {
    reports: `${root}reports/`,
    receipts: `${root}receipts/`,
    /** The time up to which storage and provisioned capacity have been reported. */
    sampled: `${root}sampled`,
    /** Each month that has records has a key under this prefix. */
    months: `${root}months/`,
    tablesOf: (month: string) => `${root}tables/${month}/`,
  }
}

/** Splits a report into metadata entries of bounded size. `id` must be unique. */
export function reportEntries(region: string, id: string, report: UsageReport): { key: string; value: string }[] {
  return chunksOf(report.lines, LINES_PER_REPORT).map((lines, part) => ({
    key: `${usageKeys(region).reports}${id}/${part}`,
    value: JSON.stringify({ ...report, lines }),
  }))
}

export function chunksOf<T>(values: T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(values.length / size) }, (_, i) => values.slice(i * size, (i + 1) * size))
}

/** Returns the UTC date as `YYYY-MM-DD`. */
export function dateOf(time: number): string {
  return new Date(time).toISOString().slice(0, 10)
}
