/** The other regions of a global table, and how their writes arrive here. */
import { useState } from 'preact/hooks'
import type { Problem } from '../../model/cluster.ts'
import { duration, number } from '../../model/format.ts'
import { LiveSwitch, Select } from '../../ui/controls.tsx'
import { RequestButton } from '../../ui/dialog.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Badge, Card, Grid, State } from '../../ui/layout.tsx'
import type { TabProps } from '../../ui/tab-props.ts'

const INTERVAL_MS = 2000

type Peer = { region: string; status: string; lagMs?: number; backlog?: number; clockOffsetMs?: number; error?: string }

/** `regions` are those of the server's `--peers`. */
type Report = { regions: string[]; peers: Peer[]; problems: Problem[] }

export function RegionsTab({ table: { TableName }, onChange }: TabProps) {
  const client = useClient()
  const ownRegion = client.settings.region
  const [isLive, setLive] = useState(true)
  const report = useLoad(
    () => client.request<Report>('/table-replicas', { query: { table: TableName } }),
    [TableName],
    ({ regions, peers }) => isLive && regions.length + peers.length > 0 && INTERVAL_MS,
  )
  function reload(): void {
    report.reload()
    onChange()
  }
  const free = report.data?.regions.filter(name => !report.data!.peers.some(({ region }) => region === name)) ?? []
  const actions = (
    <>
      <LiveSwitch isLive={isLive} onChange={setLive} />
      {free.length > 0 && (
        <RequestButton
          title="Add region"
          verb="Add"
          look="primary"
          operation="UpdateTable"
          input={({ region }) => ({ TableName, ReplicaUpdates: [{ Create: { RegionName: region } }] })}
          onDone={reload}
        >
          <Select label="Region" name="region" options={Object.fromEntries(free.map(name => [name, name]))} />
          <p>All items are copied to that region, and the table gets a stream if it has none.</p>
        </RequestButton>
      )}
    </>
  )
  const deletion = ({ region, status }: Peer) =>
    status === 'ACTIVE' && (
      <RequestButton
        label="Delete"
        title={`Delete the table in ${region}`}
        verb="Delete"
        look="link"
        isDestructive
        operation="UpdateTable"
        input={() => ({ TableName, ReplicaUpdates: [{ Delete: { RegionName: region } }] })}
        onDone={reload}
      >
        <p>
          The table in {region} is deleted with its items. The table in {ownRegion} stays.
        </p>
      </RequestButton>
    )
  return (
    <Card
      title="Regions"
      note={`This is the table in ${ownRegion}. The figures describe the writes that it receives.`}
      actions={actions}
    >
      <Await loaded={report}>
        {({ regions, peers, problems }) => (
          <>
            {problems.map(({ level, what, doing }) => (
              <div class={level === 'note' ? 'notice' : 'notice bad'}>
                <p>
                  {what}; {doing}.
                </p>
              </div>
            ))}
            <Grid
              label="Regions"
              rows={peers}
              rowKey={peer => peer.region}
              empty={`This table has no other regions.${regions.length > 0 ? '' : ' The server knows none.'}`}
              columns={[
                ['Region', peer => peer.region],
                ['Status', peer => <PeerState peer={peer} />],
                ['Lag', ({ lagMs }) => (lagMs === undefined ? '–' : timeText(lagMs)), 'right'],
                ['Backlog', ({ backlog }) => (backlog === undefined ? '–' : number(backlog)), 'right'],
                ['Clock offset', ({ clockOffsetMs }) => offsetText(clockOffsetMs), 'right'],
                ['Error', ({ error = '–' }) => <p class="wrap">{error}</p>],
                ['Actions', deletion, 'right'],
              ]}
            />
          </>
        )}
      </Await>
    </Card>
  )
}

/** DescribeTable calls a region active even if it cannot be reached. */
function PeerState({ peer: { status, error } }: { peer: Peer }) {
  return status === 'ACTIVE' && error ? <Badge tone="bad">Failing</Badge> : <State state={status} />
}

function timeText(ms: number): string {
  return ms < 10_000 ? `${number(ms)} ms` : duration(ms / 1000)
}

function offsetText(ms: number | undefined): string {
  if (!ms) return ms === 0 ? 'none' : '–'
  return `${timeText(Math.abs(ms))} ${ms > 0 ? 'ahead' : 'behind'}`
}
