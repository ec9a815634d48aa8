/**
 * The numbered list of migrations. They alone read the forms in which earlier versions stored data.
 *
 * The metadata records the number of the last finished one. That record is copied like any other, so a recovery that
 * restores older records also restores an older number. Several processes may run a migration at the same time, beside
 * processes of the last release, and may be interrupted. Each must therefore be repeatable, and guard its commits.
 */
import { systemFiles } from '../base/files/filesystem.ts'
import type { Logger } from '../base/logger.ts'
import type { Engine } from '../engine/store/engines/engine.ts'
import type { Store } from '../engine/store/store.ts'
import { MIGRATED } from '../ports/metadata/keys.ts'
import { type Metadata, MetadataFull } from '../ports/metadata/metadata.ts'
import type { NatsLogs } from './bypasses.ts'
import { restartUnaccountedImports } from './jobs.ts'
import { hasPieces, type JoiningDeps, joinPieces } from './pieces.ts'
import { moveLogEnds, nameReplicas } from './records.ts'
import { removeUrlNames } from './trigger-names.ts'

/** Only a process with partitions has `storage`. It has `nats` if their logs are there. */
export type ClusterDeps = { metadata: Metadata; logger: Logger; storage?: { nats?: NatsLogs } }
export type FolderDeps = { folder: string; engine: Engine; logger: Logger }
export type StoreDeps = JoiningDeps & { logger: Logger }

type Migration = { number: number; name: string } & (
  | { of: 'records' | 'logs'; run(deps: ClusterDeps): Promise<void> }
  /** Each node has a folder of its own, so the names of its files tell whether this migration is due. */
  | { of: 'folder'; isDue(names: string[]): boolean; run(deps: FolderDeps): Promise<void> }
  /** A node of the last release can send a store at any time, so each store itself tells whether this is due. */
  | { of: 'store'; isDue(store: Store): boolean; run(store: Store, deps: StoreDeps): Promise<void> }
)

/** A new migration goes to the end, and a released one keeps its number. */
export const MIGRATIONS: Migration[] = [
  {
    number: 1,
    name: 'SQLite files become stores',
    of: 'folder',
    isDue: names => names.some(name => /\.(db|db\.stopped|converting)$/.test(name)),
    run: async deps => (await import('./sqlite/folder.ts')).convertFolder(deps),
  },
  { number: 2, name: 'partitions name their replicas', of: 'records', run: ({ metadata }) => nameReplicas(metadata) },
  { number: 3, name: 'the ends of the logs move', of: 'records', run: ({ metadata }) => moveLogEnds(metadata) },
  {
    number: 4,
    name: 'imports of 0.5 begin again',
    of: 'records',
    run: ({ metadata }) => restartUnaccountedImports(metadata),
  },
  {
    number: 5,
    name: 'bypasses end',
    of: 'logs',
    async run({ metadata, logger, storage }) {
      if (storage?.nats) await (await import('./bypasses.ts')).endBypasses(metadata, storage.nats, logger)
    },
  },
  { number: 6, name: 'no key names a URL', of: 'records', run: ({ metadata }) => removeUrlNames(metadata) },
  // Version 0.7 could write such keys again while it ran beside 0.8.
  { number: 7, name: 'no key names a URL again', of: 'records', run: ({ metadata }) => removeUrlNames(metadata) },
  { number: 8, name: 'the pieces of items are joined', of: 'store', isDue: hasPieces, run: joinPieces },
]

/** Runs the due migrations of a store that is being opened. Errors: NoRoom; the signal's reason; damage; those of the disk. */
export async function migrateStore(store: Store, deps: StoreDeps): Promise<void> {
  for (const migration of MIGRATIONS) {
    if (migration.of !== 'store' || !migration.isDue(store)) continue
    const fields = { path: store.path, bytes: store.keyspace.database.bytes, migration: migration.name }
    deps.logger.info(fields, 'a store is migrated before it opens')
    await migration.run(store, deps)
    deps.logger.info(fields, 'a store has been migrated')
  }
}

/**
 * Runs the due migrations of a node's folder, before any replica opens. `around` is called only if there are any.
 * Errors: FatalError.
 */
export async function migrateFolder(
  deps: FolderDeps,
  around = (work: () => Promise<void>): Promise<void> => work(),
): Promise<void> {
  for (const migration of MIGRATIONS)
    if (migration.of === 'folder' && migration.isDue(await systemFiles.list(deps.folder)))
      await around(() => migration.run(deps))
}

/**
 * Runs the migrations that the cluster has not finished, before this process serves. An API server stops at one that
 * needs the logs, because no log opens before a storage node has run it. Errors: MetadataUnavailable; LogUnavailable.
 */
export async function migrateCluster(deps: ClusterDeps): Promise<void> {
  const { metadata, logger, storage } = deps
  const before = Number((await metadata.get(MIGRATED))?.value ?? 0)
  let finished = before
  for (const migration of MIGRATIONS.filter(({ number }) => number > before)) {
    if (migration.of === 'logs' && !storage) break
    if (migration.of === 'records' || migration.of === 'logs') await migration.run(deps)
    logger.debug({ number: migration.number, name: migration.name }, 'a migration has finished')
    finished = migration.number
  }
  if (finished === before) return
  await record(metadata, finished).catch(err => {
    // A process must start in order to free the space.
    if (!(err instanceof MetadataFull)) throw err
    logger.warn({ err }, 'the finished migrations cannot be recorded, so the next start repeats them')
  })
}

async function record(metadata: Metadata, number: number): Promise<void> {
  const entry = await metadata.get(MIGRATED)
  if (Number(entry?.value ?? 0) >= number) return
  const guards = [{ key: MIGRATED, version: entry?.version ?? 0 }]
  const isRecorded = await metadata.commit({ guards, puts: [{ key: MIGRATED, value: String(number) }] })
  if (!isRecorded) await record(metadata, number)
}
