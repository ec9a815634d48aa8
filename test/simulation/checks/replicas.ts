/** Checks that all replicas of a partition become identical. */

import { parsePartition } from '../../../server/cluster/state/records.ts'
import { RESIDENT } from '../../../server/engine/store/engines/engine.ts'
import { MemoryDatabase } from '../../../server/engine/store/engines/memory.ts'
import { Store } from '../../../server/engine/store/store.ts'
import {
  DEFINITIONS,
  ITEM_PREFIX,
  LOCAL_INDEX_PREFIX,
  type TableName,
} from '../../../server/engine/store/tables/definitions.ts'
import { endOf } from '../../../server/engine/store/tables/keys.ts'
import { PARTITIONS } from '../../../server/ports/metadata/keys.ts'
import { commitsOf } from '../environment/engine.ts'
import { storeOf } from '../store-of.ts'
import type { World } from '../world.ts'
import type { CheckContext } from './checks.ts'

/** The content of all other tables is a function of the log. */
const OF_THE_REPLICA: TableName[] = ['setting', 'tail', 'tail_size']
const TABLES = (Object.keys(DEFINITIONS) as TableName[]).filter(name => !OF_THE_REPLICA.includes(name))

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
      // A node that learns late of its removal and its return deletes its replica, and then copies it again.
      const appliedOn = (node: string) => {
        const replica = world.nodes.get(node)?.host.replica(id)
        return replica?.closed ? undefined : replica?.progress.applied
      }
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
  const replicas = () => [...world.nodes.values()].flatMap(({ host }) => host.replicas())
  const uncleaned = () =>
    replicas().flatMap(({ partition, space }) => (space.hasDeadRows ? `${partition} has dead rows` : []))
  try {
    wait('all replicas have applied and committed their logs', () => {
      if (world.time.now >= due) nudge()
      world.settle('all')
      const isSaved = ({ keyspace }: Store) => !keyspace.hasChanges && !keyspace.database.isBusy
      return behind().length === 0 && uncleaned().length === 0 && replicas().map(storeOf).every(isSaved)
    })
  } catch (error) {
    throw new Error(`${(error as Error).message}: ${[...behind(), ...uncleaned()].join()}`)
  }
  for (const { id, replicas } of world.metadata.list(PARTITIONS).map(({ value }) => parsePartition(value))) {
    const [first, ...others] = replicas.map(node => {
      const store = storeOf(world.nodes.get(node)!.host.replica(id)!)
      // A child that has retired before its count keeps its estimates. Any other would still have dead rows.
      if (!store.foreign.uncounted) checkTotals(store)
      // Ciphertexts differ between replicas.
      return { node, rows: world.keys ? digestOf(store) : rowsOf(store.path, id) }
    })
    for (const { node, rows } of others)
      if (rows !== first!.rows)
        throw new Error(`${id} differs: ${difference(first!.rows, rows)} (${first!.node}, ${node})`)
  }
}

/** The child of a split must end with exact totals, and without a foreign item. */
function checkTotals({ keyspace, reader, path }: Store): void {
  const rows = [...keyspace.range({ from: ITEM_PREFIX, to: endOf(ITEM_PREFIX) })]
  const sizes = rows.flatMap(([, value]) => (value[0] === 0 ? [] : value.readUInt32BE(1)))
  const [{ items, bytes }, sum] = [reader.state(), sizes.reduce((sum, size) => sum + size, 0)]
  if (items !== sizes.length || bytes !== sum)
    throw new Error(`${path} counts ${items} items of ${bytes} bytes, but has ${sizes.length} of ${sum}`)
}

function digestOf({ digests, reader }: Store): string {
  return digests.page(JSON.stringify(reader.state()), undefined, Number.POSITIVE_INFINITY).digest
}

/** Reads the rows from the file. Items are compared as they are stored. */
function rowsOf(path: string, partition: string): string {
  const database = new MemoryDatabase()
  for (const { changes } of commitsOf(path)) void database.write(changes)
  const { tables } = new Store(database, [...database.range(RESIDENT)], path, partition)
  const items = [ITEM_PREFIX, LOCAL_INDEX_PREFIX].flatMap(from => [...database.range({ from, to: endOf(from) })])
  const others = TABLES.flatMap(name => Array.from(tables.any(name).rows(), row => [name, ...row]))
  const textOf = (value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : String(value)
  return [...items, ...others].map(row => JSON.stringify(row.map(textOf))).join('\n')
}

function difference(a: string, b: string): string {
  const [left, right] = [a.split('\n'), b.split('\n')]
  const only = (mine: string[], others: string[]) => mine.filter(row => !others.includes(row)).slice(0, 2)
  return `${only(left, right).join(' ')} against ${only(right, left).join(' ')}`.slice(0, 1000)
}
