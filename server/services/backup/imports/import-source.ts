/** Reads the files of a large import in groups, as the source of a table's stores. */
import type { Part } from '../../../cluster/jobs/shared/records.ts'
import { accountOf } from '../../../data/model/account.ts'
import { byName, type ObjectEntry, openExisting } from '../../../ports/objects/objects.ts'
import { expectedOwner } from '../bucket-owner.ts'
import type { DepsWith } from '../deps.ts'
import type { LoadPlan, Source } from '../loading/plan.ts'
import { RowSender } from '../loading/row-sender.ts'
import { Sample } from '../loading/sizes.ts'
import type { Sharing } from '../sharing/sharing.ts'
import { filesOf, type ImportReading, readFile } from './import-reader.ts'
import { newTally, Tallier, type Tally } from './import-tally.ts'
import type { ImportRecord } from './imports.ts'

export const IMPORTED_ROWS = 'imported-rows'

/** The files whose names lie between these two, inclusive. */
type Group = { first: string; last: string; bytes: number }

type ImportInput = Pick<ImportRecord, 'importArn' | 'request'> & { groups: Group[] }

/** The tally covers the files before `file`, and this many of its records. Their items are durable in their stores. */
export type ImportState = Tally & { file: string; records: number }

/** A group has at least this much, unless it is the last one. */
const GROUP_BYTES = 16 * 1024 * 1024
const MAX_GROUPS = 256
const SAMPLED_GROUPS = 3
const SAMPLE_BYTES = 1024 * 1024

/** Errors: those of the bucket. */
export async function importSource(record: ImportRecord, reading: ImportReading): Promise<Source<ImportInput>> {
  const groups = await groupsOf(filesOf(reading))
  const sample = new Sample(reading.table, reading.run)
  const stride = Math.ceil(groups.length / SAMPLED_GROUPS)
  for (const { sampled: name } of groups.filter((_, at) => at % stride === 0)) {
    const { readBytes } = await readFile(reading, { name, maxBytes: SAMPLE_BYTES }, page => sample.add(page.bytes))
    sample.sourceBytes += readBytes
  }
  const weights = groups.map(({ bytes }) => bytes)
  const { importArn, request } = record
  const input = { importArn, request, groups: groups.map(({ first, last, bytes }) => ({ first, last, bytes })) }
  return { step: IMPORTED_ROWS, input, weights, sizes: sample.scaledTo(weights) }
}

/** Whenever there are too many groups, neighbours are joined. Each names its largest file for the sample. */
async function groupsOf(files: AsyncIterable<ObjectEntry>): Promise<(Group & { sampled: string })[]> {
  type Growing = Group & { sampled: string; largest: number }
  const join = (a: Growing, b: Growing) => ({
    ...(a.largest < b.largest ? b : a),
    first: a.first,
    last: b.last,
    bytes: a.bytes + b.bytes,
  })
  let groups: Growing[] = []
  let least = GROUP_BYTES
  for await (const { name, size } of files) {
    const file = { first: name, last: name, bytes: size, sampled: name, largest: size }
    groups.push((groups.at(-1)?.bytes ?? least) < least ? join(groups.pop()!, file) : file)
    if (groups.length <= MAX_GROUPS) continue
    groups = groups.flatMap((group, at, all) => (at % 2 === 1 ? [] : all[at + 1] ? join(group, all[at + 1]!) : group))
    least *= 2
  }
  return groups
}

/** The part of a shared import that sends one group to the stores. Errors: those of the bucket and of `RowSender`. */
export async function sendImportedRows(
  part: Part<LoadPlan<ImportInput>, ImportState>,
  deps: DepsWith<'leaders' | 'buckets' | 'encryption' | 'logger'> & { sharing: Sharing },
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
    run: deps.sharing.onThread,
    signal: part.signal,
  }
  const state = part.state ?? { ...newTally(), file: group.first, records: 0 }
  const tallier = new Tallier(state, input, deps, groups.length)
  const sender = new RowSender(part, deps, true)
  const compare = (a: string, b: string) => byName({ name: a, size: 0 }, { name: b, size: 0 })
  let passedBytes = 0
  for await (const { name, size } of filesOf(reading)) {
    if (compare(name, group.last) > 0) break
    if (compare(name, state.file) >= 0) {
      if (name !== state.file) Object.assign(state, { file: name, records: 0 })
      const { refusal } = await readFile(reading, { name, skip: state.records }, async (page, readBytes) => {
        await sender.add(table.partitions, page.bytes)
        tallier.addPage(name, page)
        state.records += page.places.length + page.refused.length
        if (!part.isSaveDue() || state.records === 0) return
        await sender.sync()
        await part.save(state, Math.min(1, (passedBytes + readBytes) / group.bytes))
      })
      if (refusal !== undefined) tallier.refuseFile(name, state.records, refusal)
    }
    if (compare(name, group.first) >= 0) passedBytes += size
  }
  await sender.sync()
  return state
}
