/** Reports the periods that an archive lacks. */
import { problemEntry } from '../../../cluster/state/health/service-problems.ts'
import { qualifiedName } from '../../../data/model/account.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import type { DepsWith } from '../deps.ts'
import { DAY_MS, type Window } from './archives.ts'

const iso = (time: number) => new Date(time).toISOString()

/** Returns the message for a request that needs the changes from `first` to `last`, if some of them are missing. */
export function gapWithin({ gaps = [] }: Window, first: number, last = first): string | undefined {
  const gap = gaps.find(({ from, to }) => last > from && first < to)
  return gap && `The archive of the table has a gap between '${iso(gap.from)}' and '${iso(gap.to)}'`
}

/** Shows a gap in the status until a day after its end. It has no end until a new base is stored. */
export async function reportGap(
  { metadata, clock, logger }: DepsWith<'logger'>,
  record: TableRecord,
  from: number,
  to?: number,
): Promise<void> {
  const table = qualifiedName(record)
  const period = to === undefined ? `after ${iso(from)}` : `between ${iso(from)} and ${iso(to)}`
  const what = `the table ${table} cannot be restored to a time ${period}: its log was trimmed before it was archived`
  const doing =
    to === undefined
      ? 'make sure that the backup store is available; the archive then continues from a new snapshot'
      : 'earlier and later times can be restored'
  const level = to === undefined ? 'risk' : 'note'
  const entry = problemEntry({ reason: 'ArchiveGap', table, level, what, doing, expiresAt: clock.now() + DAY_MS })
  // Every failing round finds the same gap again.
  const known = await metadata.get(entry.key)
  if (known && JSON.parse(known.value).what === what) return
  logger.error({ table }, what)
  await metadata.commit({ guards: [], puts: [entry] })
}
