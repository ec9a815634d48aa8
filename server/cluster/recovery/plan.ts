/** A step of a recovery: what it will do, for a person to read, and the function that does it. */

export type PlannedTable = { name: string; source: string; missing: string }

export type Plan = {
  /** What was lost, and what the step does about it. */
  finding: string
  tables: PlannedTable[]
  notes: string[]
  /** The storage nodes that should have data and do not answer. The administrator must give them up by name. */
  silent: string[]
  /** The tables that the step cannot recover, with the IDs of their partitions. */
  abandoned?: { name: string; partitions: string[] }[]
  /** The tables that have nothing to be restored from. */
  withoutSource?: string[]
  /** It can be interrupted at any point. The next plan then covers the rest. */
  apply(): Promise<void>
}

export const NOTHING = 'nothing'

export function planText({ finding, tables, notes }: Plan): string {
  const rows = [['TABLE', 'SOURCE', 'MAY BE MISSING'], ...tables.map(row => [row.name, row.source, row.missing]).sort()]
  const [names, sources] = [0, 1].map(column => Math.max(...rows.map(row => row[column]!.length)) + 2)
  const table = rows.map(([name, source, missing]) => name!.padEnd(names!) + source!.padEnd(sources!) + missing)
  return [finding, ...(tables.length > 0 ? [table.join('\n')] : []), ...notes].join('\n\n')
}

export const timeText = (ms: number) => new Date(ms).toISOString()
