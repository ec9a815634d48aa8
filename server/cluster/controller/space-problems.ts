/** Describes what the storage nodes are short of. */

import { qualifiedName } from '../../data/model/account.ts'
import type { ClusterState } from '../state/cluster-state.ts'
import { fullNodes, SHARES, type ShortageRecord, tablesOn } from '../state/health/shortages.ts'
import type { Problem } from '../state/problems/problem.ts'

type State = Pick<ClusterState, 'tables' | 'partitions'>

const SERVICES = {
  nats: {
    name: 'NATS',
    reasons: ['NatsAlmostFull', 'NatsFull'],
    doing:
      'delete other streams, lower --changes-retention-mb, or enlarge all NATS servers and raise max_file_store and --nats-store-mb',
  },
  etcd: {
    name: 'the etcd of the logs',
    reasons: ['EtcdAlmostFull', 'EtcdFull'],
    doing: 'raise its --quota-backend-bytes',
  },
} as const

export function spaceProblems(shortages: ShortageRecord[], state: State): Problem[] {
  if (shortages.length === 0) return []
  return [...diskProblems(shortages, state), ...logProblems(shortages), ...heldProblems(shortages, state)]
}

function diskProblems(shortages: ShortageRecord[], { partitions }: State): Problem[] {
  const full = fullNodes(shortages)
  const failing = new Map(shortages.flatMap(({ node, diskError }) => (diskError ? [[node, diskError]] : [])))
  const records = [...partitions.values()].map(({ record }) => record)
  const isStopped = records.some(({ replicas }) => replicas.every(node => failing.has(node)))
  const problems = [...failing]
    .filter(([node]) => !full.has(node))
    .map(([node, error]): Problem => {
      const what = `the disk of ${node} refuses writes: ${error}`
      const doing = 'check its volume and its quota; the node continues by itself when the disk accepts writes'
      return { reason: 'DiskFull', level: isStopped ? 'down' : 'risk', nodes: [node], what, doing }
    })
  if (full.size === 0) return problems
  const nodes = [...full].sort()
  const isRefusing = tablesOn(full, records).size > 0
  const disks = nodes.length > 1 ? `the disks of ${nodes.join(', ')} are full` : `the disk of ${nodes[0]} is full`
  const usual = isRefusing ? 'puts and updates are refused, while reads and deletes work' : 'other replicas have room'
  const what = `${disks}: ${isStopped ? 'the reserve is used up too, so writes and consistent reads fail' : usual}`
  const doing = `delete ${isStopped ? 'other files' : 'items'} or tables, or enlarge the disks; service returns by itself`
  return [{ reason: 'DiskFull', level: isRefusing ? 'down' : 'risk', nodes, what, doing }, ...problems]
}

function logProblems(shortages: ShortageRecord[]): Problem[] {
  const [worst] = shortages.flatMap(({ log }) => log ?? []).sort((a, b) => SHARES[b.level] - SHARES[a.level])
  if (!worst) return []
  const { reasons, doing, ...service } = SERVICES[worst.service]
  const name = worst.servers ? `${service.name} on ${worst.servers.join(', ')}` : service.name
  if (worst.level === 'low') {
    const what = `${name} uses over ${SHARES.low * 100}% of its space; from ${SHARES.full * 100}%, puts and updates are refused`
    return [{ reason: reasons[0], level: 'risk', what, doing }]
  }
  const what = `${name} is full: ${worst.level === 'full' ? 'puts and updates' : 'all writes of items'} are refused`
  return [{ reason: reasons[1], level: 'down', what, doing: `if trimming the logs does not end this, ${doing}` }]
}

function heldProblems(shortages: ShortageRecord[], { tables }: State): Problem[] {
  const held = new Map(shortages.flatMap(({ held = {} }) => Object.entries(held)))
  return tables
    .filter(({ id }) => held.has(id))
    .map(record => {
      const table = qualifiedName(record)
      const what = `the log of ${table} is at its size limit and waits for ${held.get(record.id)}: puts and updates of this table are refused`
      const doing = 'they resume when the log is trimmed; repair what it waits for, or give the logs more space'
      return { reason: 'LogHeld', level: 'down', table, what, doing }
    })
}
