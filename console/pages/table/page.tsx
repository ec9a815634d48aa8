/** The page of one table, with its tabs. */
import type { ComponentType } from 'preact'
import { useEffect } from 'preact/hooks'
import { bytes, dateTime, plural, words } from '../../model/format.ts'
import { isChanging, keyNames, keyType } from '../../model/schema.ts'
import type { Table } from '../../model/types.ts'
import { KEY_TYPES } from '../../model/values.ts'
import { tableLink, useClient, useLoad } from '../../ui/hooks.ts'
import { JobProgress } from '../../ui/job-progress.tsx'
import { Await, Empty, lazy, NavLink, PageTitle, State } from '../../ui/layout.tsx'
import { resumed } from '../../ui/route.ts'
import type { TabProps } from '../../ui/tab-props.ts'

const TABS: [id: string, title: string, content: ComponentType<TabProps>][] = [
  ['items', 'Items', lazy(async () => (await import('../items/tab.tsx')).ItemsTab)],
  ['stream', 'Stream', lazy(async () => (await import('./stream.tsx')).StreamTab)],
  ['monitoring', 'Monitoring', lazy(async () => (await import('./monitoring.tsx')).MonitoringTab)],
  ['indexes', 'Indexes', lazy(async () => (await import('./indexes.tsx')).IndexesTab)],
  ['triggers', 'Triggers', lazy(async () => (await import('./triggers.tsx')).TriggersTab)],
  ['replicas', 'Regions', lazy(async () => (await import('./regions.tsx')).RegionsTab)],
  ['backups', 'Backups', lazy(async () => (await import('./recovery.tsx')).RecoveryTab)],
  ['revert', 'Revert', lazy(async () => (await import('./revert/tab.tsx')).RevertTab)],
  ['transfer', 'Import and export', lazy(async () => (await import('./transfer.tsx')).TransferTab)],
  ['settings', 'Settings', lazy(async () => (await import('./settings.tsx')).SettingsTab)],
]

export function TablePage({ name, tab }: { name: string; tab?: string }) {
  const client = useClient()
  const loaded = useLoad(
    async () => (await client.describeTable(name)) ?? null,
    [name],
    table => table !== null && isChanging(table) && 1000,
  )
  // The summary would otherwise be as old as the first tab that was opened.
  useEffect(() => {
    if (loaded.data) loaded.reload()
  }, [tab])
  const [current, , Content] = TABS.find(([id]) => id === tab) ?? TABS[0]!
  function content(table: Table | null) {
    if (!table)
      return (
        <Empty title="This table does not exist">
          <a href="#/tables">Show all tables</a>
        </Empty>
      )
    return isUsable(table) ? <Content table={table} onChange={loaded.reload} /> : <InProgress table={table} />
  }
  return (
    <>
      <div class="table-bar">
        <PageTitle title={name} />
        {loaded.data && isUsable(loaded.data) && (
          <nav class="tabs" aria-label="Table">
            {TABS.map(([id, title]) => (
              <NavLink key={id} href={resumed(tableLink(name, id))} isCurrent={id === current}>
                {title}
              </NavLink>
            ))}
          </nav>
        )}
        <p class="muted facts">{loaded.data && <Summary table={loaded.data} />}</p>
      </div>
      <Await loaded={loaded}>{content}</Await>
    </>
  )
}

function isUsable({ TableStatus }: Table): boolean {
  return !['CREATING', 'DELETING'].includes(TableStatus)
}

function Summary({ table }: { table: Table }) {
  const { region } = useClient().settings
  return (
    <>
      <State state={table.TableStatus} />
      {Boolean(table.Replicas?.length) && <span>Region {region}</span>}
      <span>{plural(table.ItemCount, 'item')}</span>
      <span>{bytes(table.TableSizeBytes)}</span>
      <span class="key">
        Key:{' '}
        {keyNames(table)
          .map(name => `${name} (${KEY_TYPES[keyType(table, name)]})`)
          .join(', ')}
      </span>
    </>
  )
}

function InProgress({ table: { RestoreSummary, TableName, TableStatus } }: { table: Table }) {
  const title = RestoreSummary
    ? `Restoring the data of ${dateTime(RestoreSummary.RestoreDateTime)}`
    : `${words(TableStatus)} the table`
  return (
    <Empty title={title} note="You can leave this page in the meantime.">
      {TableStatus === 'CREATING' ? (
        <JobProgress label={title} path="/table-progress" query={{ TableName }} />
      ) : (
        <progress aria-label={title} />
      )}
    </Empty>
  )
}
