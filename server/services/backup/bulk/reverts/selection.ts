/** Selects the changes of one partition that a revert undoes. It can run on a job thread. */

import { hashOfRow } from '../../../../data/codec/key.ts'
import type { Item } from '../../../../data/model/item.ts'
import { parseJson } from '../../../../data/model/json.ts'
import { keyOf } from '../../../../data/model/key.ts'
import { imageDigest } from '../../../../engine/partition/bulk-put.ts'
import { expired, expiryOf } from '../../../../engine/partition/expiry.ts'
import { ExportFilter, type FilterSpecification } from '../../exports/export-filter.ts'
import { changesOfPart } from '../../snapshots/changes.ts'
import { type MomentCopy, type MomentHost, momentOfCopy } from '../../snapshots/moment-copy.ts'
import { keySchemaOf } from '../../snapshots/state.ts'
import type { ObjectRef } from '../../snapshots/verified-objects.ts'
import { differences } from './merge.ts'
import { type ChangeCounts, NO_CHANGES, type RevertRecord, type Sample, type StoredChange } from './records.ts'

export type SelectionHost = MomentHost & {
  /** Stores the JSON of a page. */
  putPage(json: string): Promise<ObjectRef>
  /** Gets the share of the partition that has been read. */
  report(share: number): Promise<void>
}

/** `chain` is the newest page of changes. */
export type Selection = { counts: ChangeCounts; samples: Sample[]; chain?: ObjectRef }

export const SAMPLES_PER_EVENT = 3
const SAMPLE_LENGTH = 4096
const PAGE_LENGTH = 1024 * 1024
const REPORTED_CHANGES = 1000

/** Errors: Damaged; those of the host. */
export async function selectChanges(
  input: { moment: MomentCopy; record: RevertRecord; filter: FilterSpecification },
  host: SelectionHost,
): Promise<Selection> {
  const { record } = input
  const { events, onConflict } = record.parameters
  const moment = momentOfCopy(input.moment, host)
  const part = moment.manifest.parts[0]!
  const slice = moment.manifest.table.partitions.find(({ id }) => id === part.partition)!
  const schema = keySchemaOf(moment)
  const filter = new ExportFilter(input.filter, schema)
  const selection: Selection = { counts: { ...NO_CHANGES }, samples: [] }
  const entries: string[] = []
  let [seen, length] = [0, 0]
  async function endPage(): Promise<void> {
    const previous = selection.chain ? `,"previous":${JSON.stringify(selection.chain)}` : ''
    selection.chain = await host.putPage(`{"entries":[${entries.splice(0).join()}]${previous}}`)
    length = 0
  }
  for await (const change of changesOfPart(moment, part, schema, record.period.from)) {
    if (++seen % REPORTED_CHANGES === 0)
      await host.report((hashOfRow(change.key) - slice.from) / (slice.to - slice.from))
    const [before, after] = [change.before, change.after].map(json => (json ? parseJson<Item>(json) : undefined))
    const event = !before ? 'INSERT' : after ? 'MODIFY' : 'REMOVE'
    const latest = (after ?? before)!
    const names = differences(before, after)
    if (names.length === 0 || !events.includes(event) || !filter.matches(latest)) continue
    selection.counts[event] += 1
    if (hasExpired(before, record) && (!after || hasExpired(after, record))) {
      selection.counts.expired += 1
      continue
    }
    const key = keyOf(schema, latest)
    if (selection.samples.filter(({ EventName }) => EventName === event).length < SAMPLES_PER_EVENT)
      selection.samples.push(sampleOf({ EventName: event, Key: key, Before: before, After: after }, names))
    const stored: StoredChange = { event, key, before, expected: imageDigest(change.after) }
    if (onConflict === 'MERGE') stored.after = after
    if (hasExpired(before, record)) stored.hasExpired = true
    entries.push(JSON.stringify(stored))
    length += entries.at(-1)!.length
    if (length >= PAGE_LENGTH) await endPage()
  }
  if (entries.length > 0) await endPage()
  return selection
}

/** The time is that of the start, so that each attempt decides alike. TTL deletes an item that has expired since. */
function hasExpired(item: Item | undefined, { expiryAttribute, startedAt }: RevertRecord): boolean {
  const expiry = item && expiryAttribute !== undefined ? expiryOf(item, expiryAttribute) : undefined
  const { from, before } = expired(startedAt)
  return expiry !== undefined && expiry >= from && expiry < before
}

function sampleOf({ EventName, Key, Before, After }: Sample, names: string[]): Sample {
  const shown = new Set(names.filter(name => !Object.hasOwn(Key, name)))
  const only = (item?: Item) => item && Object.fromEntries(Object.entries(item).filter(([name]) => shown.has(name)))
  const images = { Before: only(Before), After: only(After) }
  return { EventName, Key, ...(JSON.stringify(images).length <= SAMPLE_LENGTH && images) }
}
