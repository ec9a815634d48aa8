/** Reads a backup or an archive in pieces, as the source of a new table. */

import type { Signal } from '../../../base/async/signal.ts'
import { cancellableStore } from '../../../cluster/jobs/cancellable-store.ts'
import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import type { KeySchema, TableSchema } from '../../../data/model/schema.ts'
import type { Restoring } from '../../../data/model/table.ts'
import { momentOfArchive } from '../archives/archives.ts'
import { momentOfBackup } from '../backups/backup-moment.ts'
import type { DepsWith } from '../deps.ts'
import type { LoadPlan, LoadSource, RowSink } from '../loading/plan.ts'
import { RowSender } from '../loading/row-sender.ts'
import { Sample, type Sizes } from '../loading/sizes.ts'
import { type RunWork, runHere } from '../parallel/job-threads.ts'
import type { BackupRecord } from '../records.ts'
import { rowObjectsOf, rowTotalsOf, sizeOf } from '../snapshots/manifest.ts'
import { copyOfMoment } from '../snapshots/moment-copy.ts'
import { checkBase, type Moment, storedBytesOf, withKeyring } from '../snapshots/state.ts'
import { Damaged } from '../snapshots/verified-objects.ts'
import { type Piece, piecesOf, sendersOf } from './pieces.ts'
import { keepsKeys, type RestoredBatch, restoredRows } from './restored-rows.ts'

export const RESTORED_ROWS = 'restored-rows'

/** `base` is the time of the snapshot. An archive may get a nearer one while the restore runs. */
type RestoreInput = { base: number; pieces: Piece[] }

/** The items of the objects before `next` are durable. The digest is a decimal number. */
export type RestoreState = { next: number; items: number; digest: string }

type RestorePart = Part<LoadPlan<RestoreInput>, RestoreState>

export type MomentDeps = DepsWith<'objects' | 'storeAt' | 'encryption'>

const SAMPLED_PARTS = 3

/** Errors: Damaged; KeyUnavailable; those of the store. */
export async function momentOf(filling: Restoring, deps: MomentDeps, signal: Signal, base?: number): Promise<Moment> {
  const { metadata, encryption } = deps
  const objects = cancellableStore(filling.store ? deps.storeAt!(filling.store) : deps.objects, signal)
  if (filling.kind === 'archive')
    return withKeyring(await momentOfArchive({ metadata, objects }, filling, filling.time, base), encryption)
  const entry = await metadata.get(filling.key)
  const record = entry && (JSON.parse(entry.value) as BackupRecord)
  if (!record?.manifest && !record?.archive) throw new Damaged(`the backup ${filling.key} is gone`)
  return withKeyring(await momentOfBackup({ metadata, objects }, record), encryption)
}

/** `table` is the unlocked schema of the restored table. */
export function restoreSource(
  moment: Moment,
  table: TableSchema,
  onThread: RunWork,
  signal: Signal,
): LoadSource<RestoreInput, RestoreState> {
  return {
    step: RESTORED_ROWS,
    bytes: storedBytesOf(moment),
    estimate: () => estimate(moment, table, onThread, signal),
    divide(partitions) {
      const { manifest } = moment
      const sized = piecesOf(moment, partitions)
      const pieces = sized.map(({ piece }) => piece)
      return {
        input: { base: manifest.time, pieces },
        weights: sized.map(({ bytes }) => bytes),
        senders: keepsKeys(manifest.table, table.key) ? sendersOf(manifest, pieces, partitions) : undefined,
      }
    },
    send: (part, rows) => sendPiece(part, moment, table.key, runHere, rows),
  }
}

/** Errors: Damaged; those of the store. */
async function estimate(moment: Moment, table: TableSchema, onThread: RunWork, signal: Signal): Promise<Sizes> {
  const { parts } = moment.manifest
  const sample = new Sample(table, onThread)
  for (const part of parts.filter(part => rowTotalsOf(part).objects > 0).slice(0, SAMPLED_PARTS)) {
    const rows = (await rowObjectsOf(moment.objects, part)).slice(0, 1)
    const scan = { ...part, rows, log: [], end: part.start }
    const [copy, host] = copyOfMoment({ ...moment, later: undefined, heirs: undefined }, scan, signal)
    const input = { moment: copy, range: {}, target: table.key }
    await onThread(restoredRows, input, { ...host, take: ({ bytes }) => sample.add(bytes) })
    sample.sourceBytes += sizeOf(rows)
  }
  return sample.scaledTo(parts.map(part => rowTotalsOf(part).bytes))
}

/** The part of a restore that sends one piece to the stores. Errors: Damaged; WorkLost; those of the store. */
export async function sendRestoredRows(
  part: RestorePart,
  deps: MomentDeps & DepsWith<'leaders' | 'parallelism'>,
): Promise<RestoreState> {
  const { table, input } = part.plan
  const moment = await momentOf(table.filling as Restoring, deps, part.signal, input.base)
  checkBase(moment, input.base)
  const { key } = await unlockedSchemaOf(table, deps.encryption)
  return sendPiece(part, moment, key, deps.parallelism.onThread, new RowSender(part, deps))
}

async function sendPiece(
  part: RestorePart,
  moment: Moment,
  target: KeySchema,
  run: RunWork,
  rows: RowSink,
): Promise<RestoreState> {
  const { part: number, from, to } = part.plan.input.pieces[part.number]!
  const [copy, host] = copyOfMoment(moment, moment.manifest.parts[number]!, part.signal)
  const state = part.state ?? { next: from, items: 0, digest: '0' }
  async function take({ bytes, items, digest, next }: RestoredBatch): Promise<void> {
    await rows.add(bytes)
    state.items += items
    state.digest = String(BigInt(state.digest) + digest)
    if (next === state.next + 1) state.next = next
    if (next === undefined || !part.isSaveDue()) return
    await rows.sync()
    await part.save({ ...state }, (next - from) / (to - from))
  }
  await run(restoredRows, { moment: copy, range: { from: state.next, to }, target }, { ...host, take })
  if (state.next !== to) throw new Damaged(`${state.next - from} of ${to - from} planned objects were read`)
  await rows.sync()
  return state
}
