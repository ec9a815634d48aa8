/** Keeps a new installation from creating empty tables in the place of those that a lost one has left in the store. */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import { problemEntry, RECOVERY_PROBLEM } from '../../../cluster/state/health/service-problems.ts'
import { readInstallation } from '../../../cluster/state/installation/installation.ts'
import { dynamo } from '../../../data/model/errors.ts'
import { BACKUPS, PREDECESSORS, TABLES } from '../../../ports/metadata/keys.ts'
import type { Commit, Metadata } from '../../../ports/metadata/metadata.ts'
import type { ObjectStore } from '../../../ports/objects/objects.ts'
import { type BackupRecord, backupObjects } from '../records.ts'
import { foreignCopies, nameHash } from './stored-copy.ts'

/** `names` holds hashes. It is empty once the tables are recovered or given up. */
export type Predecessors = { names: string[] }

const ADVICE = 'run `tavola recover` to restore them, or `tavola recover --start-empty --yes` to do without them'
const SEARCH_MS = 3000

export const NO_PREDECESSORS: Commit = {
  guards: [],
  puts: [{ key: PREDECESSORS, value: JSON.stringify({ names: [] } satisfies Predecessors) }],
  deletes: [RECOVERY_PROBLEM],
}

/** Searches the store once per installation, unless that has tables already. Errors: those of the metadata and the store. */
export async function findPredecessors(metadata: Metadata, store: ObjectStore): Promise<Predecessors> {
  while (true) {
    const entry = await metadata.get(PREDECESSORS)
    if (entry) return JSON.parse(entry.value) as Predecessors
    const own = await readInstallation(metadata)
    if (own === undefined) return { names: [] }
    const copies = (await metadata.list(TABLES)).length > 0 ? [] : await foreignCopies(store, own)
    const names = [...new Set(copies.flatMap(copy => copy.names))]
    const puts = [{ key: PREDECESSORS, value: JSON.stringify({ names } satisfies Predecessors) }]
    const what = 'the backup store holds tables of another installation, and no table can be created under their names'
    if (names.length > 0) puts.push(problemEntry({ reason: 'RecoveryPending', level: 'risk', what, doing: ADVICE }))
    await metadata.commit({ guards: [{ key: PREDECESSORS, version: 0 }], puts })
  }
}

/** A store that does not answer holds nothing up. Errors: ResourceInUseException. */
export async function refuseRecoverable(
  name: string,
  store: ObjectStore,
  { metadata, clock }: { metadata: Metadata; clock: Clock },
): Promise<void> {
  const known = await metadata.get(PREDECESSORS)
  const found = known
    ? (JSON.parse(known.value) as Predecessors)
    : await withTimeout(clock, SEARCH_MS, findPredecessors(metadata, store)).catch(() => undefined)
  if (found?.names.includes(nameHash(name)))
    throw dynamo(
      'ResourceInUseException',
      `The backup store holds tables of a lost installation, including ${name}: ${ADVICE}.`,
    )
}

/**
 * Describes backups without a record, such as those of a single process, which writes no copy of its metadata.
 * Errors: those of the metadata and the store.
 */
export async function unknownBackupsNote(metadata: Metadata, store: ObjectStore): Promise<string | undefined> {
  const records = (await metadata.list(BACKUPS)).map(({ value }) => JSON.parse(value) as BackupRecord)
  const known = new Set(records.map(backupObjects))
  for await (const { name } of store.list('backups/'))
    if (name.endsWith('/manifest.zst') && !known.has(`${name.split('/', 3).join('/')}/`))
      return 'The backup store holds backups that this installation does not list. See --from-installation, and "Adopting backups" in docs/operate/backup.md.'
  return undefined
}
