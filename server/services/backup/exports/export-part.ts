/** Writes the data files of one partition of an export. It can run on a job thread. */

import type { Item } from '../../../data/model/item.ts'
import { parseJson } from '../../../data/model/json.ts'
import { keyOf } from '../../../data/model/key.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import { itemSize } from '../../../data/model/size.ts'
import { ionChange, ionItem } from '../formats/ion-writer.ts'
import { type Change, changesOfPart } from '../snapshots/changes.ts'
import { rowTotalsOf } from '../snapshots/manifest.ts'
import { type MomentCopy, type MomentHost, momentOfCopy } from '../snapshots/moment-copy.ts'
import { type ItemRow, keySchemaOf, pagesOfPart } from '../snapshots/state.ts'
import { type DataFile, DataFiles, type ExportAbout, type PutDataFile } from './export-files.ts'
import { ExportFilter } from './export-filter.ts'
import type { ExportRequest } from './exports.ts'

/** `bytes` counts towards BilledSizeBytes. */
export type ExportedPart = { files: DataFile[]; bytes: number }

export type ExportHost = MomentHost & {
  putData: PutDataFile
  /** Gets the items so far, and the share of the partition that has been read. */
  report(items: number, share: number): Promise<void>
}

type Line = { text: string; bytes: number }

/** Progress is reported after each row object, and after this many changes. */
const REPORTED_CHANGES = 1000

/** Errors: Damaged; NotUnicode; those of the host. */
export async function exportPart(
  input: { moment: MomentCopy; about: ExportAbout },
  host: ExportHost,
): Promise<ExportedPart> {
  const moment = momentOfCopy(input.moment, host)
  const { table, parts } = moment.manifest
  const part = parts[0]!
  const { request } = input.about
  const key = keySchemaOf(moment)
  const filter = new ExportFilter(request.filter ?? {}, key)
  const files = new DataFiles(input.about, host.putData, `${part.partition}/`)
  let [items, bytes] = [0, 0]
  async function write(line: Line): Promise<void> {
    await files.write(line.text)
    items += 1
    bytes += line.bytes
  }
  async function writeItems(): Promise<void> {
    for await (const { rows, next } of pagesOfPart(moment, part)) {
      for (const row of rows) if (filter.matches(row.item)) await write(itemLine(row, request, filter))
      if (next !== undefined) await host.report(items, next / rowTotalsOf(part).objects)
    }
  }
  async function writeChanges(from: number): Promise<void> {
    let changes = 0
    for await (const change of changesOfPart(moment, part, key, from)) {
      const line = changeLine(change, key, request, filter)
      if (line) await write(line)
      if (++changes % REPORTED_CHANGES === 0) await host.report(items, 0)
    }
  }
  if (filter.reads(table.partitions.find(({ id }) => id === part.partition)!))
    await (request.from === undefined ? writeItems() : writeChanges(request.from))
  await host.report(items, 1)
  return { files: await files.end(), bytes }
}

function itemLine({ item: whole, json }: ItemRow, { format }: ExportRequest, filter: ExportFilter): Line {
  const item = filter.project?.(whole) ?? whole
  const text = format === 'ION' ? ionItem(item) : `{"Item":${item === whole ? json : JSON.stringify(item)}}`
  return { text, bytes: itemSize(item) }
}

/** The filter sees the latest image, or the old one of a deleted item. The projection does not apply to the keys. */
function changeLine(change: Change, key: KeySchema, request: ExportRequest, filter: ExportFilter): Line | undefined {
  const latest = parseJson<Item>((change.after ?? change.before)!)
  if (!filter.matches(latest)) return undefined
  const { project } = filter
  const shown = (json: string | undefined) => (json && project ? JSON.stringify(project(parseJson<Item>(json))) : json)
  const before = request.view === 'NEW_AND_OLD_IMAGES' ? shown(change.before) : undefined
  const text = changeText({ before, after: shown(change.after), time: change.time }, keyOf(key, latest), request)
  return { text, bytes: text.length }
}

function changeText({ before, after, time }: Omit<Change, 'key'>, keys: Item, { format }: ExportRequest): string {
  if (format === 'ION') return ionChange({ keys, time, before: itemOf(before), after: itemOf(after) })
  const metadata = `{"WriteTimestampMicros":{"N":"${time * 1000}"}}`
  const images = (after ? `,"NewImage":${after}` : '') + (before ? `,"OldImage":${before}` : '')
  return `{"Metadata":${metadata},"Keys":${JSON.stringify(keys)}${images}}`
}

function itemOf(json: string | undefined): Item | undefined {
  return json === undefined ? undefined : parseJson<Item>(json)
}
