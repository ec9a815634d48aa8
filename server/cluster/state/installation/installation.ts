/**
 * The identity of an installation. It tells an etcd that has lost its data from the etcd of a new installation.
 *
 * etcd holds the ID, and every process remembers it. A process that finds another ID, or none, is a stranger there. It
 * then changes nothing, and only leaves a leased note so that `tavola status` can name it. So does a process that an
 * upgrade has locked out.
 *
 * INV-V4  A process whose revision is locked out neither reads nor writes the metadata.
 *
 * Each revision has a fence of its own. The commit that locks a revision out changes the record and deletes that fence,
 * and a fence is only created under a guard on a record that admits it.
 */
import { FENCES, INSTALLATION, REVISION, STRANGERS } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import { FLOOR, PROTOCOL, putInForce } from '../protocol.ts'

/** Each restoration of the metadata starts a generation, whose number is at least its time in epoch milliseconds. */
export type Installation = { id: string; generation?: number }

export type InstallationRecord = Installation & {
  /** No process may use the metadata until `tavola recover` has rewritten it. */
  isSuspended?: boolean
  /** The storage node whose copy was newer than etcd. */
  witness?: string
  /** The ID that a process had given the emptied etcd. */
  replaces?: string
  /** Processes of an earlier revision are locked out. */
  oldestRevision?: number
}

export type StoredInstallation = { record: InstallationRecord; version: number }

/** A process that cannot use this etcd. A storage node gives its RPC address. */
export type Stranger = { name: string; isStorage?: boolean; address?: string; revision?: number }

/** Version 0.8 has this revision. It ignores `oldestRevision`, and its fence names no revision. */
const LAST_UNAWARE = 15

/** This key exists only in the etcd of one generation of one installation, so a transaction can require it. */
export function fenceKey({ id, generation }: Installation, revision = PROTOCOL): string {
  const key = generation === undefined ? FENCES + id : `${FENCES}${id}/${generation}`
  return revision > LAST_UNAWARE ? `${key}@${revision}` : key
}

/** The fences are derived instead of listed, because one could be added between a listing and a commit. */
function fencesBefore(record: InstallationRecord, revision: number): string[] {
  const first = Math.max(record.oldestRevision ?? 0, LAST_UNAWARE)
  return Array.from({ length: revision - first }, (_, i) => fenceKey(record, first + i))
}

/** A process that names no revision counts as the oldest. */
export function isLockedOut(record: InstallationRecord | undefined, revision = 0): boolean {
  return revision < (record?.oldestRevision ?? 0)
}

/**
 * Returns the stored form of the record. Version 0.8 gives up its readiness only when a later generation replaces its
 * own, and then stays unready only while the ID differs from the one that it has just read. A record that locks it out
 * is therefore wrapped in such a generation, whose ID is an object and so equals nothing. Its log shows that object.
 */
export function installationEntry(record: InstallationRecord): { key: string; value: string } {
  const id = { refusal: 'The cluster has been upgraded. Start this process with the version of the others.' }
  const wrapped = { id, replaces: record.id, generation: Number.MAX_SAFE_INTEGER, record }
  return { key: INSTALLATION, value: JSON.stringify(isLockedOut(record, LAST_UNAWARE) ? wrapped : record) }
}

/** Errors: MetadataUnavailable. */
export async function readStoredInstallation(metadata: Pick<Metadata, 'get'>): Promise<StoredInstallation | undefined> {
  const entry = await metadata.get(INSTALLATION)
  if (!entry) return undefined
  const stored = JSON.parse(entry.value) as InstallationRecord & { record?: InstallationRecord }
  return { record: stored.record ?? stored, version: entry.version }
}

/** Errors: MetadataUnavailable. */
export async function readInstallationRecord(metadata: Pick<Metadata, 'get'>): Promise<InstallationRecord | undefined> {
  return (await readStoredInstallation(metadata))?.record
}

/** Returns the ID that etcd holds. Errors: MetadataUnavailable. */
export async function readInstallation(metadata: Pick<Metadata, 'get'>): Promise<string | undefined> {
  return (await readInstallationRecord(metadata))?.id
}

/** Returns the commit after which no process uses the metadata. One of a later version learns that from its watch. */
export function suspension(record: InstallationRecord): Commit {
  const puts = [installationEntry({ ...record, isSuspended: true })]
  return { guards: [], puts, deletes: fencesBefore(record, PROTOCOL + 1) }
}

/** Returns the writes that open etcd to the oldest revision that the record admits. Later ones call `addFence`. */
export function opening(record: InstallationRecord): { key: string; value: string }[] {
  return [installationEntry(record), { key: fenceKey(record, record.oldestRevision ?? 0), value: '{}' }]
}

/**
 * Creates the fence of a revision that the record admits, unless it exists. Returns false if the record has changed.
 * The process has seen none below the floor, so the floor is in force from then on. Errors: MetadataUnavailable.
 */
export async function addFence(
  metadata: Metadata,
  { record, version }: StoredInstallation,
  revision: number,
): Promise<boolean> {
  const key = fenceKey(record, revision)
  if (await metadata.get(key)) return true
  await putInForce(metadata, FLOOR.revision)
  return metadata.commit({ guards: [{ key: INSTALLATION, version }], puts: [{ key, value: '{}' }] })
}

/** Locks out all revisions before this one, unless the record has changed. Errors: MetadataUnavailable. */
export async function lockOutBefore(
  metadata: Metadata,
  { record, version }: StoredInstallation,
  revision: number,
): Promise<boolean> {
  const puts = [installationEntry({ ...record, oldestRevision: revision })]
  return metadata.commit({ guards: [{ key: INSTALLATION, version }], puts, deletes: fencesBefore(record, revision) })
}

/**
 * Gives etcd this ID unless it has one, and returns the one that it has then. A new installation has no upgrade to wait
 * for, so all rules are in force. Errors: MetadataUnavailable.
 */
export async function createInstallation(metadata: Metadata, id: string): Promise<string> {
  while (true) {
    const existing = await readInstallation(metadata)
    if (existing !== undefined) return existing
    const puts = [...opening({ id, oldestRevision: PROTOCOL }), { key: REVISION, value: String(PROTOCOL) }]
    if (await metadata.commit({ guards: [{ key: INSTALLATION, version: 0 }], puts })) return id
  }
}

/** Errors: MetadataUnavailable. */
export async function readStrangers(metadata: Pick<Metadata, 'list'>): Promise<Stranger[]> {
  return (await metadata.list(STRANGERS)).map(({ value }) => JSON.parse(value) as Stranger)
}
