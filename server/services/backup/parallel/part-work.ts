/** The work of the parts that servers claim, by the name of their step. The names are stored, and must not change. */
import type { PartWork } from '../../../cluster/jobs/parallel/records.ts'
import { COLLECTED_CHANGES, storeChanges } from '../bulk/reverts/collection.ts'
import type { BackupDeps } from '../deps.ts'
import { EXPORTED_FILES, writeExportedFiles } from '../exports/export-run.ts'
import { IMPORTED_ROWS, sendImportedRows } from '../imports/import-source.ts'
import { READ_INDEXES, READ_TABLE, readIndexStore, readTableStore } from '../loading/read-back.ts'
import { RESTORED_ROWS, sendRestoredRows } from '../restores/restore-source.ts'
import { FROZEN_ROWS, relayFrozenRows } from '../snapshots/frozen-rows.ts'

export function partWork(deps: BackupDeps): Map<string, PartWork> {
  return new Map<string, PartWork>([
    [FROZEN_ROWS, part => relayFrozenRows(part, deps)],
    [RESTORED_ROWS, part => sendRestoredRows(part, deps)],
    [IMPORTED_ROWS, part => sendImportedRows(part, deps)],
    [READ_TABLE, part => readTableStore(part, deps)],
    [READ_INDEXES, part => readIndexStore(part, deps)],
    [EXPORTED_FILES, part => writeExportedFiles(part, deps)],
    [COLLECTED_CHANGES, part => storeChanges(part, deps)],
  ])
}
