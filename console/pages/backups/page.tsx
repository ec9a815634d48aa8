/** Lists, restores and deletes backups. They outlive their tables, so they have a page of their own. */
import { bytes, dateTime } from '../../model/format.ts'
import { RequestButton } from '../../ui/dialog.tsx'
import { tableLink, useClient, useLoad } from '../../ui/hooks.ts'
import { JobProgress } from '../../ui/job-progress.tsx'
import { Await, Card, Grid, PageHeader, State } from '../../ui/layout.tsx'
import { NameField } from '../../ui/table-fields.tsx'

type Backup = {
  BackupArn: string
  BackupName: string
  TableName: string
  BackupStatus: string
  BackupCreationDateTime: number
  BackupSizeBytes?: number
}

export function BackupsPage() {
  return (
    <>
      <PageHeader title="Backups" note="To create a backup, open the Backups tab of a table." />
      <Backups title="All tables, including deleted ones" />
    </>
  )
}

export function Backups({ title, tableName: TableName }: { title: string; tableName?: string }) {
  const client = useClient()
  const list = () =>
    client.list<Backup>('ListBackups', { TableName, BackupType: 'ALL' }, 'BackupSummaries', [
      'LastEvaluatedBackupArn',
      'ExclusiveStartBackupArn',
    ])
  const backups = useLoad(list, [TableName], all => all.some(backup => backup.BackupStatus === 'CREATING') && 1000)
  const create = TableName && (
    <RequestButton
      title="Create backup"
      verb="Create"
      operation="CreateBackup"
      input={({ name }) => ({ TableName, BackupName: name })}
      onDone={backups.reload}
    >
      <NameField label="Backup name" initial={`${TableName}-${dateTime(Date.now() / 1000).slice(0, 10)}`} />
    </RequestButton>
  )
  return (
    <Card title={title} actions={create}>
      <Await loaded={backups}>
        {all => (
          <Grid
            label="Backups"
            rows={all.toSorted((a, b) => b.BackupCreationDateTime - a.BackupCreationDateTime)}
            rowKey={backup => backup.BackupArn}
            empty="There are no backups."
            columns={[
              ['Name', backup => backup.BackupName],
              ['Table', backup => backup.TableName],
              ['State', backup => <BackupState backup={backup} />],
              ['Created', backup => dateTime(backup.BackupCreationDateTime)],
              ['Size', backup => bytes(backup.BackupSizeBytes ?? 0), 'right'],
              [
                'Actions',
                backup =>
                  backup.BackupStatus === 'AVAILABLE' && <BackupActions backup={backup} onDeleted={backups.reload} />,
                'right',
              ],
            ]}
          />
        )}
      </Await>
    </Card>
  )
}

function BackupState({ backup: { BackupArn, BackupStatus } }: { backup: Backup }) {
  return (
    <>
      <State state={BackupStatus} />{' '}
      {BackupStatus === 'CREATING' && <JobProgress label="In progress" path="/backup-progress" query={{ BackupArn }} />}
    </>
  )
}

export function openRestoredTable({ TargetTableName }: Record<string, unknown>): void {
  location.assign(tableLink(String(TargetTableName)))
}

function BackupActions({
  backup: { BackupArn, BackupName, TableName },
  onDeleted,
}: {
  backup: Backup
  onDeleted(): void
}) {
  return (
    <>
      <RequestButton
        label="Restore"
        title={`Restore ${BackupName}`}
        verb="Restore"
        look="link"
        operation="RestoreTableFromBackup"
        input={({ name }) => ({ BackupArn, TargetTableName: name })}
        onDone={openRestoredTable}
      >
        <NameField label="Name of the new table" initial={`${TableName}-restored`} />
      </RequestButton>
      <RequestButton
        label="Delete"
        title={`Delete ${BackupName}`}
        verb="Delete"
        look="link"
        isDestructive
        operation="DeleteBackup"
        input={() => ({ BackupArn })}
        onDone={onDeleted}
      >
        <p>A deleted backup cannot be recovered.</p>
      </RequestButton>
    </>
  )
}
