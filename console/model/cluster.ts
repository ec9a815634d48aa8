/** The response of `GET /admin/cluster`, and the wording that `tavola status` uses for it. */
import { duration } from './format.ts'

export type StorageNode = {
  name: string
  zone: string | null
  pool: string | null
  live: boolean
  awaySince?: string
  draining: boolean
  diskFull?: boolean
  empty: boolean
  replicas: number
  leaders: number
}
export type Replica = { node: string; state: string; healthy: boolean; lag: number | null }
export type Partition = { id: string; name: string; table: string | null; leader: string | null; replicas: Replica[] }
export type Move = { name: string; why: string; from: string | null; to: string | null; step: string; progress: number }
export type Problem = { level: 'down' | 'risk' | 'note'; what: string; doing: string }
export type Service = { service: string; store: string; members: { name: string; state: string }[] }
export type Diagnosis = { headline: string; findings: (Problem & { consequences?: string[] })[]; tolerance?: string }
export type TableHealth = {
  name: string
  status: string
  pool: string
  partitions: number
  led: number
  replicas: { wanted: number; healthy: number }
}

export type ClusterStatus = {
  at: string
  nodes: StorageNode[]
  tables: TableHealth[]
  partitions: Partition[]
  moves: Move[]
  problems: Problem[]
  services: Service[]
  diagnosis: Diagnosis
}

export function nodeState({ live, awaySince, diskFull, draining, empty }: StorageNode, at: string): string {
  const down = awaySince ? `DOWN for ${duration((Date.parse(at) - Date.parse(awaySince)) / 1000)}` : 'DOWN'
  return (
    [!live && down, diskFull && 'disk FULL', draining && (empty ? 'drained, empty' : 'draining')]
      .filter(Boolean)
      .join(', ') || 'up'
  )
}

export function replicaText({ node, state, healthy, lag }: Replica): string {
  const details = [!healthy && state, lag && `${lag} behind`].filter(Boolean).join(', ')
  return details ? `${node} (${details})` : node
}
