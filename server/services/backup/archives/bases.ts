/** Takes the base snapshot that an archive's record asks for. The rounds continue meanwhile. */

import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import { changeRecord } from '../../../cluster/jobs/job-record.ts'
import type { TableRecord } from '../../../data/model/table.ts'
import { deleteAll } from '../../../ports/objects/objects.ts'
import { type ArchiveRecord, archiveKey, archiveObjects, type Gap } from '../records.ts'
import { bytesOf, folderOf, type Snapshot } from '../snapshots/manifest.ts'
import { type SnapshotDeps, takeSnapshot } from '../snapshots/snapshot.ts'
import { reportGap } from './gaps.ts'

/** Takes the base, and adds it to the stored record. Errors: those of `takeSnapshot`. */
export async function takeBase(table: TableRecord, asking: ArchiveRecord, deps: SnapshotDeps, signal: Signal) {
  const id = baseJobId(asking)
  const prefix = `${archiveObjects(asking)}base-${String(deps.clock.now()).padStart(14, '0')}/`
  const snapshot = await takeSnapshot({ id, kind: 'recovery-base', table, prefix, signal }, deps)
  const outcome: { gap?: Gap; isKept?: boolean } = {}
  await changeRecord<ArchiveRecord>(deps.metadata, archiveKey(asking.tableId, asking.id), record => {
    // An earlier commit may have taken effect without an answer.
    const isAdded = record.bases.some(({ manifest }) => manifest.name === snapshot.ref.name)
    // A snapshot from before the latest gap cannot be continued.
    const isWanted = !isAdded && record.nextBase !== undefined && snapshot.manifest.time >= record.nextBase.after
    outcome.isKept = isAdded || isWanted
    outcome.gap = isWanted ? addBase(record, snapshot) : undefined
    return isWanted ? record : undefined
  })
  await deps.parallelism.jobs.end(id)
  if (outcome.gap) await reportGap(deps, table, outcome.gap.from, outcome.gap.to)
  if (!outcome.isKept) await deleteAll(cancellableStore(deps.objects, signal), folderOf(snapshot.ref))
}

export function baseJobId({ tableId, id }: ArchiveRecord): string {
  return `base/${tableId}/${id}`
}

/** Whether the entries that are archived now cannot be restored until the next base is complete. */
export function awaitsBase({ bases, nextBase }: ArchiveRecord): boolean {
  return nextBase !== undefined && (bases.length === 0 || nextBase.gapFrom !== undefined)
}

/** Returns the gap that the base ends. */
function addBase(record: ArchiveRecord, { manifest, ref }: Snapshot): Gap | undefined {
  const { time } = manifest
  const { since, gapFrom } = record.nextBase!
  // A base alone restores its own time.
  if (awaitsBase(record)) record.latest = time
  record.bases.push({ time, manifest: ref, bytes: bytesOf(manifest) })
  record.since -= since
  delete record.nextBase
  if (gapFrom === undefined) return undefined
  const gap = { from: gapFrom, to: time }
  record.gaps = [...(record.gaps ?? []).filter(({ to }) => to > record.bases[0]!.time), gap]
  return gap
}
