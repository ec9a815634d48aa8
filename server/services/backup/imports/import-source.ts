/** Reads the files of an import in groups, as the source of a new table. */

import type { Part } from '../../../cluster/jobs/parallel/records.ts'
import { unlockedSchemaOf } from '../../../cluster/state/tables/table-encryption.ts'
import { accountOf } from '../../../data/model/account.ts'
import { compareStrings } from '../../../data/model/compare.ts'
import { WorkLost } from '../../../engine/detached/errors.ts'
import { type ObjectEntry, openExisting } from '../../../ports/objects/objects.ts'
import { expectedOwner } from '../bucket-owner.ts'
import type { BackupDeps, DepsWith } from '../deps.ts'
import type { LoadPlan, LoadSource, RowSink } from '../loading/plan.ts'
import { RowSender } from '../loading/row-sender.ts'
import { Sample } from '../loading/sizes.ts'
import { runHere } from '../parallel/job-threads.ts'
import { checkInventory, type Inventory, inTurns, inventoryOf, NO_FILES, sumOf, withFile } from '../planned-files.ts'
import { type ImportReading, listInput, readFile } from './import-reader.ts'
import { newTally, Tallier, type Tally, type TallyDeps } from './import-tally.ts'
import type { ImportRecord } from './imports.ts'

export const IMPORTED_ROWS = 'imported-rows'

/** The files whose names lie between these two, inclusive. */
type Group = Inventory & { first: string; last: string }

type ImportInput = Pick<ImportRecord, 'importArn' | 'request'> & { groups: Group[] }

/**
 * The tally covers the files before `file`, and the first `records` records of `file`. Their items are durable.
 * `read` has the finished files.
 */
export type ImportState = Tally & { file: string; records: number; read: Inventory }

type ImportPart = Part<LoadPlan<ImportInput>, ImportState>

/** A group is at least as large as this many small jobs, unless it is the last one. */
const GROUP_JOBS = 16
const MAX_GROUPS = 256
const SAMPLED_GROUPS = 3
const SAMPLE_BYTES = 1024 * 1024

/** `files` are in the order of their names. Errors: InputChanged; those of the bucket. */
export async function importSource(
  record: ImportRecord,
  files: ObjectEntry[],
  reading: ImportReading,
  deps: TallyDeps & Pick<BackupDeps, 'parallelism'>,
): Promise<LoadSource<ImportInput, ImportState>> {
  const groups = await groupsOf(files, GROUP_JOBS * deps.parallelism.smallBytes)
  const weights = groups.map(({ bytes }) => bytes)
  const { importArn, request } = record
  const input = { importArn, request, groups: groups.map(({ sampled: _, ...group }) => group) }
  const filesBefore = (number: number) => groups.slice(0, number).reduce((sum, { files }) => sum + files, 0)
  return {
    step: IMPORTED_ROWS,
    bytes: weights.reduce((sum, bytes) => sum + bytes, 0),
    async estimate() {
      const sample = new Sample(await unlockedSchemaOf(reading.table, reading.encryption), reading.run)
      const stride = Math.ceil(groups.length / SAMPLED_GROUPS)
      for (const { sampled: file } of groups.filter((_, at) => at % stride === 0)) {
        const { readBytes } = await readFile(reading, { file, maxBytes: SAMPLE_BYTES }, page => sample.add(page.bytes))
        sample.sourceBytes += readBytes
      }
      return sample.scaledTo(weights)
    },
    divide: () => ({ input, weights }),
    send(part, rows) {
      const own = files.slice(filesBefore(part.number), filesBefore(part.number + 1))
      return sendGroup(part, own, { ...reading, run: runHere }, rows, deps)
    },
  }
}

/** Whenever there are too many groups, neighbours are joined. Each names its largest file for the sample. */
async function groupsOf(files: ObjectEntry[], groupBytes: number): Promise<(Group & { sampled: ObjectEntry })[]> {
  type Growing = Group & { sampled: ObjectEntry }
  const join = (a: Growing, b: Growing) => ({
    ...sumOf(a, b),
    first: a.first,
    last: b.last,
    sampled: a.sampled.size < b.sampled.size ? b.sampled : a.sampled,
  })
  let groups: Growing[] = []
  let least = groupBytes
  for await (const sampled of inTurns(files)) {
    const file = { ...withFile(NO_FILES, sampled), first: sampled.name, last: sampled.name, sampled }
    groups.push((groups.at(-1)?.bytes ?? least) < least ? join(groups.pop()!, file) : file)
    if (groups.length <= MAX_GROUPS) continue
    groups = groups.flatMap((group, at, all) => (at % 2 === 1 ? [] : all[at + 1] ? join(group, all[at + 1]!) : group))
    least *= 2
  }
  return groups
}

/** The part of an import that sends one group to the stores. Errors: InputChanged; those of the bucket and of `RowSender`. */
export async function sendImportedRows(
  part: ImportPart,
  deps: DepsWith<'leaders' | 'buckets' | 'encryption' | 'logger' | 'parallelism'>,
): Promise<ImportState> {
  const { table, input } = part.plan
  const { request, groups } = input
  const group = groups[part.number]!
  const bucket = await openExisting(deps.buckets, request.bucket, expectedOwner(request.bucketOwner, accountOf(table)))
  const reading = {
    request,
    table,
    bucket,
    encryption: deps.encryption,
    run: deps.parallelism.onThread,
    signal: part.signal,
  }
  const { files } = await listInput(
    reading,
    name => compareStrings(name, group.first) >= 0 && compareStrings(name, group.last) <= 0,
  )
  checkInventory(group, await inventoryOf(files))
  return sendGroup(part, files, reading, new RowSender(part, deps, true), deps)
}

async function sendGroup(
  part: ImportPart,
  files: ObjectEntry[],
  reading: ImportReading,
  rows: RowSink,
  deps: TallyDeps,
): Promise<ImportState> {
  const { input } = part.plan
  const group = input.groups[part.number]!
  const state = part.state ?? { ...newTally(), file: group.first, records: 0, read: NO_FILES }
  if (files[state.read.files]?.name !== state.file) throw new WorkLost('a checkpoint does not account for its files')
  const tallier = new Tallier(state, input, deps, input.groups.length)
  for (const file of files.slice(state.read.files)) {
    const { name } = file
    if (name !== state.file) Object.assign(state, { file: name, records: 0 })
    const { refusal } = await readFile(reading, { file, skip: state.records }, async (page, readBytes) => {
      tallier.addPage(name, page)
      await rows.add(page.bytes, (row, { message }) => tallier.refuseItem(name, page.places[row]!, message))
      state.records += page.places.length + page.refused.length
      if (!part.isSaveDue() || state.records === 0) return
      await rows.sync()
      await part.save(state, Math.min(1, (state.read.bytes + readBytes) / group.bytes))
    })
    if (refusal !== undefined) tallier.refuseFile(name, state.records, refusal)
    state.read = withFile(state.read, file)
  }
  await rows.sync()
  return state
}
