/**
 * The processes that read secrets announce which key they have. A key encrypts only when all of them have it, so that
 * none depends on the provider at that moment. Errors: MetadataUnavailable.
 */
import { OPERATOR_READER, RUNNERS, SECRET_READERS } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import type { LeaseKeeper } from '../lease-keeper.ts'

/** `keyId` is the newest key that the process has. A server without a key provider has no record at all. */
export type ReaderRecord = { keyId?: number }

/** Returns the write that announces a key, or undefined if the process has nothing to announce now. */
export type Reader = (record: ReaderRecord) => NonNullable<Commit['puts']>[number] | undefined

export function serverReader(keeper: Pick<LeaseKeeper, 'lease'>): Reader {
  return record => {
    const { lease } = keeper
    return lease && { key: SECRET_READERS + lease.id, value: JSON.stringify(record), lease }
  }
}

/** The record has no lease, because an operator that is down or on standby still counts. */
export const operatorReader: Reader = record =>
  record.keyId === undefined ? undefined : { key: OPERATOR_READER, value: JSON.stringify(record) }

/** Returns the record of each live API server, or undefined in its place, and that of the operator if there is one. */
export async function readReaders(
  metadata: Pick<Metadata, 'list'>,
): Promise<{ servers: (ReaderRecord | undefined)[]; operator: ReaderRecord | undefined }> {
  // A server announces itself before it joins the runners, so this order misses no record.
  const runners = await metadata.list(RUNNERS)
  const entries = await metadata.list(SECRET_READERS)
  const records = new Map(entries.map(({ key, value }) => [key, JSON.parse(value) as ReaderRecord]))
  return {
    servers: runners.map(({ key }) => records.get(SECRET_READERS + key.slice(RUNNERS.length))),
    operator: records.get(OPERATOR_READER),
  }
}
