/** The entry point: it connects to the server and shows the page that the URL names. */
import { render } from 'preact'
import { connect } from './api/session.ts'
import { SignIn } from './pages/sign-in.tsx'
import { TableList } from './pages/table-list.tsx'
import { TopBar } from './pages/top-bar.tsx'
import { ClientContext, useLoad } from './ui/hooks.ts'
import { Await, lazy } from './ui/layout.tsx'
import { useRoute } from './ui/route.ts'

const TablePage = lazy(async () => (await import('./pages/table/page.tsx')).TablePage)
const BackupsPage = lazy(async () => (await import('./pages/backups/page.tsx')).BackupsPage)
const ImportsPage = lazy(async () => (await import('./pages/backups/imports.tsx')).ImportsPage)
const ClusterPage = lazy(async () => (await import('./pages/cluster/page.tsx')).ClusterPage)
const AuditPage = lazy(async () => (await import('./pages/cluster/audit.tsx')).AuditPage)

function App() {
  const connection = useLoad(connect, [])
  const route = useRoute().path
  const client = connection.data?.session?.client
  return (
    <ClientContext.Provider value={client}>
      <TopBar {...connection.data} section={route[0] ?? 'tables'} onChange={connection.reload} />
      <main class="stack">
        <Await loaded={connection}>
          {({ server, session }) =>
            session ? (
              <Page key={client?.settings.account} route={route} />
            ) : (
              <SignIn server={server} onDone={connection.reload} />
            )
          }
        </Await>
      </main>
    </ClientContext.Provider>
  )
}

function Page({ route: [section, name, tab] }: { route: string[] }) {
  if (section === 'backups') return <BackupsPage />
  if (section === 'imports') return <ImportsPage />
  if (section === 'cluster') return <ClusterPage />
  if (section === 'audit') return <AuditPage />
  return name ? <TablePage key={name} name={name} tab={tab} /> : <TableList />
}

render(<App />, document.getElementById('app')!)
