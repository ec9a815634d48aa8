/** Connects the backup services and jobs to their object stores. */

import { systemRandom } from '../../base/random.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import { convertImportedItem } from '../../gateway/shape/attribute-value.ts'
import { type ObjectOptions, openObjects } from '../../main/adapters/objects.ts'
import type { RequestPathDeps } from '../../main/api/assemble.ts'
import type { SharedDatabase } from '../../main/api/database.ts'
import type { Common } from '../../main/common.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { withoutBackups } from './private-backups.ts'
import { type BackupSystem, backupServices } from './services.ts'

export type StartedBackups = BackupSystem & { objects: ObjectStore }

export function openBackups(
  base: Common,
  options: ObjectOptions,
  { routing, group, tables, bulkItems, admitBulk }: RequestPathDeps & SharedDatabase,
  shutdown: Shutdown,
): StartedBackups {
  const stores = openObjects(options, base.encryption)
  const backup = backupServices({
    ...base,
    ...stores,
    ...group.backup,
    tables,
    buckets: withoutBackups(stores.buckets, options),
    items: bulkItems,
    admitBulk,
    leaders: routing.leaders,
    random: systemRandom,
    adoptBackups: options.adoptBackups,
    checkJson: convertImportedItem,
  })
  shutdown.add(() => backup.runner.stop())
  // The connection closes first, because a job may be waiting for a server that never answers.
  shutdown.add(() => stores.connection.close())
  return { ...backup, objects: stores.objects }
}
