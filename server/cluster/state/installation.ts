/**
 * The identity of an installation. It tells an etcd that has lost its data from the etcd of a new installation.
 *
 * etcd holds the ID, and every process remembers it. A process that finds another ID, or none, is a stranger there. It
 * then changes nothing, and only leaves a leased note so that `tavola status` can name it.
 */
import { FENCES, INSTALLATION, STRANGERS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

/** A process that belongs to another installation than etcd does. */
export type Stranger = { name: string; isStorage?: boolean }

/** This key exists only in the etcd of one installation, so a transaction can require it. */
export function fenceKey(id: string): string {
  return FENCES + id
}

/** Returns the ID that etcd holds. Errors: MetadataUnavailable. */
export async function readInstallation(metadata: Pick<Metadata, 'get'>): Promise<string | undefined> {
  const entry = await metadata.get(INSTALLATION)
  return entry && (JSON.parse(entry.value) as { id: string }).id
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
