/**
 * Makes etcd equal to a copy, as a new generation of its installation. The first commit deletes all fences, and only the
 * last one writes the new fence, so no process acts on a part of the records (INV-H3). Each commit is guarded by the
 * installation's record, so it fails if another command has begun since.
 */

import { FatalError } from '../../base/fatal-error.ts'
import * as keys from '../../ports/metadata/keys.ts'
import type { Commit } from '../../ports/metadata/metadata.ts'
import { type InstallationRecord, installationEntry, opening } from '../state/installation/installation.ts'
import type { MetadataCopy } from '../state/installation/recovery-calls.ts'
import type { RecoveryDeps } from './survey.ts'

/** The installation's record when the plan was made. */
type Planned = { installation?: InstallationRecord; version: number }
type Put = { key: string; value: string }

/** A commit stays within etcd's default limits. */
const BATCH_KEYS = 100
const BATCH_BYTES = 512 * 1024

/** Errors: FatalError; MetadataUnavailable. */
export async function rewriteMetadata(
  { metadata, clock }: RecoveryDeps,
  copy: MetadataCopy,
  values: Map<string, string>,
  planned: Planned,
): Promise<void> {
  const { id } = copy
  const found = planned.installation
  const generation = Math.max(clock.now(), (copy.generation ?? 0) + 1, (found?.generation ?? 0) + 1)
  const replaces = found && found.id !== id ? found.id : found?.replaces
  // The restored records may follow the rules of this revision, so earlier ones stay locked out.
  const record = { id, replaces, generation, oldestRevision: Number(values.get(keys.REVISION) ?? 0) }
  let { version } = planned
  const commit = async (change: Omit<Commit, 'guards'>) => {
    if (!(await metadata.commit({ ...change, guards: [{ key: keys.INSTALLATION, version }] })))
      throw new FatalError('etcd has changed since the plan was made. Run the command again.')
  }

  // 1. Suspend etcd. If another command has already replaced this record, the old version makes the next commit fail.
  const suspended = installationEntry({ ...record, isSuspended: true, witness: found?.witness })
  await commit({ puts: [suspended], deletes: (await metadata.list(keys.FENCES)).map(({ key }) => key) })
  const own = await metadata.get(keys.INSTALLATION)
  if (own?.value === suspended.value) version = own.version

  // 2. Delete the keys that the copy lacks.
  const present = new Map((await metadata.list('')).map(({ key, value }) => [key, value]))
  const deletes = [...present.keys()].filter(key => !values.has(key) && !key.startsWith(keys.INSTALLATION))
  while (deletes.length > 0) await commit({ deletes: deletes.splice(0, BATCH_KEYS) })

  // 3. Write the values that differ.
  let puts: Put[] = []
  let bytes = 0
  for (const [key, value] of values) {
    if (puts.length === BATCH_KEYS || bytes + value.length > BATCH_BYTES) {
      await commit({ puts })
      puts = []
      bytes = 0
    }
    if (present.get(key) === value) continue
    puts.push({ key, value })
    bytes += value.length
  }

  // 4. Open etcd for the new generation, together with the last values.
  await commit({ puts: [...puts, ...opening(record)] })
}
