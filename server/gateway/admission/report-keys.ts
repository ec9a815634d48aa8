/** Writes capacity reports under the lease of an API server. Its main process does so for its request processes too. */

import type { LeaseKeeper } from '../../cluster/state/lease-keeper.ts'
import { CAPACITY_REPORTS } from '../../ports/metadata/keys.ts'
import { LeaseLost, type Metadata } from '../../ports/metadata/metadata.ts'

/** Errors: LeaseLost, MetadataUnavailable. */
export type ReportPublisher = (member: string, report: string) => Promise<void>

type Deps = { metadata: Metadata; leaseKeeper: Pick<LeaseKeeper, 'lease'> }

/** Returns the publisher for one process. Its report is deleted once `ended` has resolved. */
export function reportPublisher({ metadata, leaseKeeper }: Deps, ended?: Promise<unknown>): ReportPublisher {
  let key: string | undefined
  let written: Promise<unknown> | undefined
  void ended?.then(async () => {
    await written?.catch(() => {})
    // If the metadata is unavailable, the lease ends and takes the key with it.
    if (key) await metadata.commit({ guards: [], deletes: [key] }).catch(() => {})
  })
  return async (member, value) => {
    const { lease } = leaseKeeper
    if (!lease) throw new LeaseLost('the server has no lease')
    key = CAPACITY_REPORTS + member
    written = metadata.commit({ guards: [], puts: [{ key, value, lease }] })
    await written
  }
}
