/** The picture of the cluster: a column per zone, a box per node and a square per replica. */
import { type ClusterStatus, nodeState, type Partition, type Replica, type StorageNode } from '../../model/cluster.ts'
import { plural } from '../../model/format.ts'
import { Badge } from '../../ui/layout.tsx'

const ROLES = { leader: 'Leader', follower: 'Follower', unhealthy: 'Unhealthy' }
const MAX_SQUARES = 300

type Square = { node: string; role: keyof typeof ROLES; title: string }

export function Zones({ status: { nodes, partitions, at } }: { status: ClusterStatus }) {
  const zones = Map.groupBy(
    nodes.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })),
    node => node.zone ?? 'Unknown zone',
  )
  const squares = Map.groupBy(
    partitions.flatMap(partition => partition.replicas.map(replica => squareOf(partition, replica))),
    square => square.node,
  )
  return (
    <>
      <div class="zones">
        {[...zones.keys()].sort().map(zone => (
          <div key={zone} class="zone">
            <h3>{zone}</h3>
            {zones.get(zone)!.map(node => (
              <NodeBox key={node.name} node={node} at={at} squares={squares.get(node.name) ?? []} />
            ))}
          </div>
        ))}
      </div>
      <p class="facts muted">
        {Object.entries(ROLES).map(([role, name]) => (
          <span key={role}>
            <i class={`replica ${role}`} /> {name}
          </span>
        ))}
      </p>
    </>
  )
}

function NodeBox({ node, at, squares }: { node: StorageNode; at: string; squares: Square[] }) {
  const { unhealthy = [], leader = [], follower = [] } = Object.groupBy(squares, square => square.role)
  const label = `${plural(leader.length, 'leader')}, ${plural(follower.length, 'follower')}, ${unhealthy.length} unhealthy`
  const liveTone = node.draining ? 'warn' : 'good'
  return (
    <div class="node">
      <div class="heading">
        <strong>{node.name}</strong>
        <Badge tone={node.live && !node.diskFull ? liveTone : 'bad'}>{nodeState(node, at)}</Badge>
      </div>
      <div class="replicas" role="img" aria-label={label}>
        {[...unhealthy, ...leader, ...follower].slice(0, MAX_SQUARES).map(({ role, title }) => (
          <i class={`replica ${role}`} title={title} />
        ))}
        {squares.length > MAX_SQUARES && <small>and {squares.length - MAX_SQUARES} more</small>}
      </div>
      <small>
        {plural(node.replicas, 'replica')} · leads {node.leaders}
        {node.pool && ` · pool ${node.pool}`}
      </small>
    </div>
  )
}

function squareOf({ name, leader }: Partition, { node, healthy, state }: Replica): Square {
  const role = node === leader ? 'leader' : 'follower'
  return { node, role: healthy ? role : 'unhealthy', title: `${name}: ${state}` }
}
