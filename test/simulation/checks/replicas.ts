/** Checks that all replicas of a partition become identical. */

import { readdirSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { parsePartition } from '../../../server/cluster/state/records.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import type { World } from '../world.ts'
import type { CheckContext } from './checks.ts'

/** The SQLite tables whose content is a function of the log. */
const TABLES = [
  'item',
  'local_index',
  'local_statistics',
  'consumed',
  'state',
  'stream',
  'change',
  'changed_entry',
  'expiry',
  'prepared',
  'decision',
  'token',
  'stamp',
  'outbox',
]

/** These columns depend on a file's layout and history. */
const OF_THE_LAYOUT = ['id', 'checksum', 'key_checksum']

const NUDGE_MS = 10_000

export function checkReplicas(world: World, { wait }: CheckContext): void {
  const stopped = () =>
    [...world.nodes.values()].flatMap(({ host, process }) =>
      host.stopped().map(({ partition, reason }) => `${partition} on ${process.name}: ${reason}`),
    )
  try {
    // A stopped replica is rebuilt if the leader knows its last entry.
    wait('no replica has stopped', () => stopped().length === 0)
  } catch (error) {
    throw new Error(`${(error as Error).message}: ${stopped().join()}`)
  }
  const late = () => {
    const records = world.metadata.list(PARTITIONS).map(({ value }) => parsePartition(value))
    return records.flatMap(({ id, replicas, log = id }) => {
      const end = world.logs.logs.get(log)?.end
      const appliedOn = (node: string) => world.nodes.get(node)?.host.replica(id)?.progress.applied
      return replicas.filter(node => appliedOn(node) !== end).map(node => ({ id, node, applied: appliedOn(node), end }))
    })
  }
  const behind = () => late().map(({ id, node, applied, end }) => `${id} on ${node} at ${applied} of ${end}`)
  // A file that is being copied is not a replica yet.
  const joining = () => world.metadata.list(PARTITIONS).filter(({ value }) => parsePartition(value).move)
  wait('all replicas that move have done so', () => joining().length === 0)
  // A deposed leader notices that only at its next append, and the clients have stopped.
  let due = 0
  const nudge = () => {
    due = world.time.now + NUDGE_MS
    for (const { id, node } of late()) if (world.nodes.get(node)?.host.leader(id)) world.doomLease(node)
  }
  try {
    wait('all replicas have applied their logs', () => {
      if (world.time.now >= due) nudge()
      return behind().length === 0
    })
  } catch (error) {
    throw new Error(`${(error as Error).message}: ${behind().join()}`)
  }
  world.settle('all')
  // A file may outlive its replica for a moment.
  const records = world.metadata.list(PARTITIONS).map(({ value }) => parsePartition(value))
  const holders = new Map(records.map(({ id, replicas }) => [`${id}.db`, replicas]))
  const seen = new Map<string, { node: string; rows: string }>()
  for (const node of world.nodes.keys()) {
    const { folder } = world.disk(node)
    for (const file of readdirSync(folder).filter(file => holders.get(file)?.includes(node))) {
      // Ciphertexts differ between replicas.
      const rows = world.keys ? String(world.disk(node).digest(file)) : rowsOf(`${folder}/${file}`)
      const first = seen.get(file)
      if (!first) seen.set(file, { node, rows })
      else if (first.rows !== rows)
        throw new Error(`${file} differs: ${difference(first.rows, rows)} (${first.node}, ${node})`)
    }
  }
}

function rowsOf(path: string): string {
  const database = new DatabaseSync(path, { readOnly: true, timeout: 0 })
  try {
    const known = database.prepare("SELECT name FROM sqlite_master WHERE type = 'table'").all() as { name: string }[]
    const tables = TABLES.filter(table => known.some(({ name }) => name === table))
    return tables
      .flatMap(table => {
        const isSplit = known.some(({ name }) => name === `${table}_key`)
        const statement = database.prepare(`SELECT * FROM ${isSplit ? `${table}_key JOIN ${table} USING (id)` : table}`)
        statement.setReadBigInts(true)
        return statement
          .all()
          .map(row =>
            Object.entries(row)
              .filter(([column]) => !OF_THE_LAYOUT.includes(column))
              .sort(([a], [b]) => a.localeCompare(b)),
          )
          .map(
            row => `${table} ${JSON.stringify(row, (_, value) => (typeof value === 'bigint' ? String(value) : value))}`,
          )
      })
      .sort()
      .join('\n')
  } finally {
    database.close()
  }
}

function difference(a: string, b: string): string {
  const [left, right] = [a.split('\n'), b.split('\n')]
  const only = (mine: string[], others: string[]) => mine.filter(row => !others.includes(row)).slice(0, 2)
  return `${only(left, right).join(' ')} against ${only(right, left).join(' ')}`.slice(0, 1000)
}
