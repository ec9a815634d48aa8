/** The problems of backups, archives and their store. */
import type { Reason } from './reason.ts'

export const BACKUP_REASONS = {
  BackupStoreUnavailable: {
    concerns: 'backups',
    reportedWhen: "the controller's probe of the store, which runs every 30 seconds, has failed",
    cause: { rank: 14, explains: ['ArchiveLate', 'ArchiveGap', 'BackupFailed'] },
    alert: { name: 'TavolaBackupStoreDown', severity: 'critical', for: '5m', expr: 'tavola_backup_store_up == 0' },
    summary: 'The backup store is unavailable, empty or an older copy.',
    action:
      'Run `tavola status` to see the error. Check the bucket or volume, endpoint, region and credentials. No ' +
      'backup can finish until the store is back.',
  },
  BackupFailed: {
    concerns: 'backups',
    alert: { severity: 'warning', expr: 'tavola_backups_failed > 0' },
    summary: 'A backup or restore failed in the last 24 hours.',
    action: 'Run `tavola status` to see the table and the cause. Fix the cause and repeat the job.',
  },
  FinalBackupMissing: {
    alert: { severity: 'warning' },
    summary: 'A table with point-in-time recovery was deleted without a final backup.',
    action:
      'Run `tavola status` for the table, the cause, and the time up to which its archive is kept instead. Tell ' +
      "the table's owner, and repair the backup store.",
  },
  ArchiveLate: {
    concerns: 'backups',
    alert: { severity: 'warning', for: '5m', expr: 'max by (account, table) (tavola_archive_lag_seconds) > 300' },
    summary: 'Point-in-time recovery of {{ $labels.table }} is more than five minutes behind.',
    action:
      "Recent writes cannot be restored yet. Check TavolaBackupStoreDown and the controller's log. After six " +
      'hours, the recovery period gets a gap.',
  },
  ArchiveGap: {
    concerns: 'backups',
    alert: { severity: 'warning', for: '1m' },
    summary: 'A table cannot be restored to some points in time.',
    action: 'Run `tavola status` to see the period. Make sure that the backup store is available.',
  },
  RecoveryPending: {
    alert: { severity: 'warning' },
    summary: 'The backup store holds the tables of a lost installation.',
    action:
      'Run `tavola recover` to restore them, or `tavola recover --start-empty --yes` to do without them. Until ' +
      'then, no table can be created under their names. The steps are in docs/operate/disaster-recovery.md.',
  },
} as const satisfies Record<string, Reason>
