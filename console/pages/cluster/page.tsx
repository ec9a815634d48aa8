/** The state of the cluster: problems, nodes, moves and tables. */

import { useState } from 'preact/hooks'
import {
  type ClusterStatus,
  type Move,
  type Partition,
  replicaText,
  type Service,
  type TableHealth,
} from '../../model/cluster.ts'
import { dateTime } from '../../model/format.ts'
import { LiveSwitch, Select } from '../../ui/controls.tsx'
import { useClient, useLoad } from '../../ui/hooks.ts'
import { Await, Badge, Card, Grid, PageHeader, State } from '../../ui/layout.tsx'
import { usePresence } from '../../ui/presence.ts'
import { Shares } from './shares.tsx'
import { Zones } from './zones.tsx'

const INTERVAL_MS = 3000
const TONES = { down: 'bad', risk: 'warn', note: 'good' } as const
const MEMBER_TONES: Record<string, 'bad' | 'warn'> = { down: 'bad', behind: 'warn' }

export function ClusterPage() {
  const client = useClient()
  const isPresent = usePresence()
  const [isLive, setLive] = useState(true)
  const status = useLoad(() => client.request<ClusterStatus>('/admin/cluster'), [], isLive && INTERVAL_MS)
  return (
    <>
      <PageHeader title="Cluster" note={status.data && `As of ${dateTime(status.data.at)}`}>
        <LiveSwitch isLive={isLive} onChange={setLive} />
      </PageHeader>
      {!isPresent && (
        <p class="notice warn">Updates have stopped because this page was not in use. Press a key to continue.</p>
      )}
      <Await loaded={status}>{data => <Overview status={data} isCurrent={!status.error} />}</Await>
      {status.data && !status.error && <Shares isLive={isLive} />}
    </>
  )
}

/** An outdated diagnosis is not shown, because it could say "Healthy" below the error of an outage. */
function Overview({ status, isCurrent }: { status: ClusterStatus; isCurrent: boolean }) {
  const [chosen, setChosen] = useState('')
  const table = status.tables.find(({ name }) => name === chosen)?.name
  const partitions = status.partitions.filter(partition => !table || partition.table === table)
  const options = status.tables.map(({ name }): [string, string] => [name, name])
  return (
    <>
      {isCurrent && <Findings status={status} />}
      <Card
        title="Zones and nodes"
        actions={<Select label="Partitions of" options={[['', 'All tables'], ...options]} onSelect={setChosen} />}
      >
        <Zones status={{ ...status, partitions }} />
        {table && <Partitions partitions={partitions} />}
      </Card>
      {status.services.length > 0 && <Services services={status.services} />}
      {status.moves.length > 0 && <Moves moves={status.moves} />}
      <Tables tables={status.tables} />
    </>
  )
}

function Findings({ status: { problems, diagnosis } }: { status: ClusterStatus }) {
  return (
    <div class={`notice ${TONES[problems[0]?.level ?? 'note']}`}>
      <strong role="status">{diagnosis.headline}</strong>
      {diagnosis.findings.map(({ what, doing, consequences = [] }) => (
        <div class="problem">
          <p>
            <strong>{what}</strong>
            <br />
            {doing}
          </p>
          {consequences.length > 0 && <p class="muted">as a result:</p>}
          {consequences.length > 0 && (
            <ul class="muted" aria-label="Consequences">
              {consequences.map(text => (
                <li>{text}</li>
              ))}
            </ul>
          )}
        </div>
      ))}
      {diagnosis.tolerance && <p class="problem">{diagnosis.tolerance}</p>}
    </div>
  )
}

function Services({ services }: { services: Service[] }) {
  return (
    <Card title="Services">
      <Grid
        label="Services"
        rows={services}
        columns={[
          ['Service', ({ service }) => service],
          ['Stores', ({ store }) => (store === 'log' ? 'Logs' : 'Metadata')],
          [
            'Members',
            ({ members }) =>
              members.map(({ name, state }) => (
                <>
                  <Badge tone={MEMBER_TONES[state] ?? 'neutral'}>{`${name} ${state}`}</Badge>{' '}
                </>
              )),
          ],
        ]}
      />
    </Card>
  )
}

function Partitions({ partitions }: { partitions: Partition[] }) {
  return (
    <Grid
      label="Partitions"
      rows={partitions}
      columns={[
        ['Partition', partition => partition.name],
        ['Leader', partition => partition.leader ?? <Badge tone="bad">NONE</Badge>],
        ['Replicas', partition => partition.replicas.map(replicaText).join(', ')],
      ]}
    />
  )
}

function Moves({ moves }: { moves: Move[] }) {
  return (
    <Card title={`Moves in progress: ${moves.length}`}>
      <Grid
        label="Moves"
        rows={moves}
        columns={[
          ['Partition', move => move.name],
          ['From', move => move.from ?? '–'],
          ['To', move => move.to ?? '–'],
          ['Step', move => move.step],
          ['Progress', move => <progress aria-label={`Move of ${move.name}`} value={move.progress} />],
          ['Reason', move => move.why],
        ]}
      />
    </Card>
  )
}

function Tables({ tables }: { tables: TableHealth[] }) {
  return (
    <Card title="Tables">
      <Grid
        label="Tables"
        rows={tables}
        empty="There are no tables."
        columns={[
          ['Table', table => table.name],
          [
            'State',
            ({ status }) =>
              status === 'DELETED' ? 'Deleted. Its stream stays for up to 24 hours.' : <State state={status} />,
          ],
          ['Pool', table => table.pool],
          [
            'Partitions with a leader',
            ({ led, partitions }) => (
              <Badge tone={led < partitions ? 'bad' : 'neutral'}>
                {led} of {partitions}
              </Badge>
            ),
            'right',
          ],
          [
            'Healthy replicas',
            ({ replicas: { healthy, wanted } }) => (
              <Badge tone={healthy < wanted ? 'warn' : 'neutral'}>
                {healthy} of {wanted}
              </Badge>
            ),
            'right',
          ],
        ]}
      />
    </Card>
  )
}
