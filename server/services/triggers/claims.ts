/**
 * Ensures that a target has only one trigger per stream. Each function returns its part of the commit that writes or
 * deletes the trigger. Errors: MetadataUnavailable.
 */

import type { Realm } from '../../cluster/state/records.ts'
import type { Commit, Metadata } from '../../ports/metadata/metadata.ts'
import { type TriggerRecord, triggerKey, triggerNameKey } from './records.ts'
import { targetKey } from './targets.ts'

/** The id of the trigger that already connects the target to the stream. */
export type Existing = { existing: string }

type Part = Required<Commit>

const NOTHING: Part = { guards: [], puts: [], deletes: [] }

export async function claimName(metadata: Metadata, realm: Realm, record: TriggerRecord): Promise<Part | Existing> {
  const key = triggerNameKey(realm, record)
  const version = (await metadata.get(key))?.version ?? 0
  const others = (await metadata.list(triggerKey(realm, ''))).map(({ value }) => JSON.parse(value) as TriggerRecord)
  const existing = others.find(other => isDuplicate(other, record))?.id
  if (existing !== undefined) return { existing }
  return { guards: [{ key, version }], puts: [{ key, value: JSON.stringify(record.id) }], deletes: [] }
}

/** Leaves the key alone if another trigger has taken it since. */
export async function releaseName(metadata: Metadata, realm: Realm, record: TriggerRecord): Promise<Part> {
  const entry = await metadata.get(triggerNameKey(realm, record))
  if (entry?.value !== JSON.stringify(record.id)) return NOTHING
  return { guards: [{ key: entry.key, version: entry.version }], puts: [], deletes: [entry.key] }
}

export async function changeName(
  metadata: Metadata,
  realm: Realm,
  before: TriggerRecord,
  after: TriggerRecord,
): Promise<Part | Existing> {
  if (isDuplicate(before, after)) return NOTHING
  const claim = await claimName(metadata, realm, after)
  if ('existing' in claim || triggerNameKey(realm, before) === triggerNameKey(realm, after)) return claim
  const { guards, deletes } = await releaseName(metadata, realm, before)
  return { guards: [...claim.guards, ...guards], puts: claim.puts, deletes }
}

function isDuplicate(a: TriggerRecord, b: TriggerRecord): boolean {
  return a.table === b.table && a.label === b.label && targetKey(a.functionName) === targetKey(b.functionName)
}
