/** The metadata record that overrides the quota flags for one account. The operator writes it. */

import { QUOTAS } from '../../ports/metadata/keys.ts'

export const QUOTA_NAMES = ['tables', 'bytes', 'readUnits', 'writeUnits', 'tableUnits'] as const

/**
 * `bytes` counts items and index entries. `readUnits` and `writeUnits` limit the sum of the provisioned units and,
 * separately, the rate of all on-demand tables together. `tableUnits` limits each table and global index.
 */
export type Quotas = { [name in (typeof QUOTA_NAMES)[number]]?: number }

/** An absent quota falls back to its flag. `owner` is free text by which the writer recognizes its records. */
export type QuotaRecord = Quotas & { owner?: string }

export function quotaKey(account: string): string {
  return QUOTAS + account
}

/** Returns the valid quotas of a stored record. A damaged record must not stop the servers that watch it. */
export function parseQuotas(text: string): Quotas {
  try {
    const record = JSON.parse(text) as QuotaRecord
    const valid = QUOTA_NAMES.filter(name => Number.isFinite(record[name]) && record[name]! >= 0)
    return Object.fromEntries(valid.map(name => [name, record[name]]))
  } catch {
    return {}
  }
}
