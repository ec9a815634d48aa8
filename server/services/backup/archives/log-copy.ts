/** The steps of an archive round that concern the logs. They work on many partitions at once, and change the record. */

import { forEachAtOnce } from '../../../base/async/concurrency.ts'
import type { Signal } from '../../../base/async/signal.ts'
import { withDescendants } from '../../../cluster/consumers/lineage.ts'
import type { PartitionSlice, TableRecord } from '../../../data/model/table.ts'
import { isFarAhead } from '../../../engine/partition/entry-time.ts'
import { NotLeading } from '../../../engine/replica/errors.ts'
import { ARCHIVE } from '../../../engine/replica/reads/history.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import type { ArchiveRecord } from '../records.ts'
import { leadingHistory, type Partitions } from '../snapshots/partitions.ts'
import { packEntries } from '../snapshots/segment.ts'
import { putVerified } from '../snapshots/verified-objects.ts'
import { segmentName } from './archives.ts'

/** A put can take a third of a second, so 500 partitions take about five seconds. */
const PARTITIONS_AT_ONCE = 32
const READ_BYTES = 2 * 1024 * 1024

/**
 * Retains each log from its committed archive position, because a round may fail after copying more. Returns true if
 * entries were lost. Those logs continue from their current end. Errors: NotLeading.
 */
export async function retainLogs(table: TableRecord, record: ArchiveRecord, deps: Partitions): Promise<boolean> {
  let hasGap = false
  const heirs = new Map(table.retired?.map(({ id, heirs }) => [id, heirs]))
  // A successor may itself have been split or merged since the last round.
  const lineage = withDescendants(Object.keys(record.archived), id => heirs.get(id))
  for (const [id, own] of heirs) if (lineage.has(id)) record.heirs = { ...record.heirs, [id]: own }
  const slices = unarchived(table, id => lineage.has(id))
  await forEachAtOnce(slices, PARTITIONS_AT_ONCE, async ({ id, scope }) => {
    if (scope !== undefined) record.scopes = { ...record.scopes, [id]: scope }
    const history = await leadingHistory(deps, id)
    // The successor of an archived partition is archived from its first entry.
    const after = await history.retain(ARCHIVE, record.archived[id] ?? (lineage.has(id) ? 0 : undefined))
    const { position: end } = await history.settled(0)
    const [next] = await history.entries(after, 1)
    // The gap may reach to the end of the log.
    const isLost = (next?.position ?? end + 1) > after + 1
    hasGap ||= isLost
    const position = isLost ? await history.retain(ARCHIVE) : after
    record.archived[id] = position
  })
  return hasGap
}

/** A logical clock has stepped back, so times do not order the next entries and the archived ones. */
export class SteppedBack extends Error {}

/** Archives at least all entries up to `time`. Errors: SteppedBack; NotLeading; Aborted; those of the store. */
export function copyLogs(
  table: TableRecord,
  record: ArchiveRecord,
  time: number,
  deps: Partitions & { objects: ObjectStore },
  signal: Signal,
): Promise<void> {
  const slices = unarchived(table, id => record.archived[id] !== undefined)
  return forEachAtOnce(slices, PARTITIONS_AT_ONCE, async ({ id }) => {
    const history = await leadingHistory(deps, id)
    const { position: end, time: lastWrite = 0, steppedBackAt = 0 } = await history.settled(time)
    if (steppedBackAt > record.archived[id]!) throw new SteppedBack(`the clock of partition ${id} has stepped back`)
    if (isFarAhead(lastWrite, deps.clock.now())) throw new NotLeading(`the clock of partition ${id} is far ahead`)
    for (let after = record.archived[id]!; after < end; ) {
      signal.throwIfAborted()
      // A later entry may step back, which only the next round would learn.
      const entries = (await history.entries(after, READ_BYTES)).filter(({ position }) => position <= end)
      if (entries[0]?.position !== after + 1) throw new Error(`partition ${id} no longer has entry ${after + 1}`)
      const last = entries.at(-1)!.position
      const nameOf = (sha256: string) => segmentName(record, id, after + 1, last, sha256)
      const { name, size } = await putVerified(deps.objects, nameOf, packEntries(entries))
      record.since += size
      record.lastSegment = name
      after = record.archived[id] = last
    }
  })
}

/** Returns the live partitions, and the retired ones that belong to the archive (`isKnown`) and are not complete in it. */
function unarchived({ partitions, retired = [] }: TableRecord, isKnown: (id: string) => boolean): PartitionSlice[] {
  return [...retired.filter(({ id, archived }) => !archived && isKnown(id)), ...partitions]
}
