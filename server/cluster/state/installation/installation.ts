/**
 * The identity of an installation. It tells an etcd that has lost its data from the etcd of a new installation.
 *
 * etcd holds the ID, and every process remembers it. A process that finds another ID, or none, is a stranger there. It
 * then changes nothing, and only leaves a leased note so that `tavola status` can name it.
 */
import { FENCES, INSTALLATION, STRANGERS } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'

/** Each restoration of the metadata starts a generation, whose number is at least its time in epoch milliseconds. */
export type Installation = { id: string; generation?: number }

export type InstallationRecord = Installation & {
  /** No process may use the metadata until `tavola recover` has rewritten it. */
  isSuspended?: boolean
  /** The storage node whose copy was newer than etcd. */
  witness?: string
  /** The ID that a process had given the emptied etcd. */
  replaces?: string
}

/** A process that belongs to another installation than etcd does. A storage node gives its RPC address. */
export type Stranger = { name: string; isStorage?: boolean; address?: string }

/** This key exists only in the etcd of one generation of one installation, so a transaction can require it. */
export function fenceKey(id: string, generation?: number): string {
  return generation === undefined ? FENCES + id : `${FENCES}${id}/${generation}`
}

/** Errors: MetadataUnavailable. */
export async function readInstallationRecord(metadata: Pick<Metadata, 'get'>): Promise<InstallationRecord | undefined> {
  const entry = await metadata.get(INSTALLATION)
  return entry && (JSON.parse(entry.value) as InstallationRecord)
}

/** Returns the ID that etcd holds. Errors: MetadataUnavailable. */
export async function readInstallation(metadata: Pick<Metadata, 'get'>): Promise<string | undefined> {
  return (await readInstallationRecord(metadata))?.id
}

/** Returns the commit after which no process uses the metadata. */
export function suspension(record: InstallationRecord): Commit {
  const value = JSON.stringify({ ...record, isSuspended: true })
  return { guards: [], puts: [{ key: INSTALLATION, value }], deletes: [fenceKey(record.id, record.generation)] }
}

/** Gives etcd this ID unless it has one, and returns the one that it has then. Errors: MetadataUnavailable. */
export async function createInstallation(metadata: Metadata, id: string): Promise<string> {
  while (true) {
    const existing = await readInstallation(metadata)
    if (existing !== undefined) return existing
    const puts = [
      { key: INSTALLATION, value: JSON.stringify({ id }) },
      { key: fenceKey(id), value: '{}' },
    ]
    if (await metadata.commit({ guards: [{ key: INSTALLATION, version: 0 }], puts })) return id
  }
}

/** Errors: MetadataUnavailable. */
export async function readStrangers(metadata: Pick<Metadata, 'list'>): Promise<Stranger[]> {
  return (await metadata.list(STRANGERS)).map(({ value }) => JSON.parse(value) as Stranger)
}
