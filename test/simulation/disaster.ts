/** Destroys the metadata, the logs or both during a run, and lets an administrator run `tavola recover`. */

import type { Encryption } from '../../server/cluster/recovery/copies.ts'
import type { JournalFile } from '../../server/cluster/recovery/copy-journal.ts'
import { recover } from '../../server/cluster/recovery/recover.ts'
import { parsePartition, partitionKey, STORE_MADE } from '../../server/cluster/state/records.ts'
import type { TableRecord } from '../../server/data/model/table.ts'
import { KeyWrapper } from '../../server/ports/encryption/wrapping.ts'
import { CREATED_STORES, FENCES, TABLES } from '../../server/ports/metadata/keys.ts'
import { Process } from './environment/process.ts'
import { askerOf } from './environment/rpc.ts'
import type { History } from './history.ts'
import { metadataOf } from './roles/base.ts'
import { storeOf } from './store-of.ts'
import type { World } from './world.ts'

export type DisasterSetup = {
  loses: ('metadata' | 'logs')[]
  /** Milliseconds after the clients have begun. */
  at: number
  /** The time until the administrator starts the command. */
  noticedMs: number
  /** The time after which its first run is killed. */
  killedMs: number
  /** All storage nodes crash when the logs are lost, so that some partitions lose their last writes. */
  crashes?: boolean
}

/** The simulated metadata has no secrets. */
export const NO_KEY: Encryption = { isEnabled: false, wrapper: new KeyWrapper([]) }

const AGAIN_MS = 500
const STALL_MS = 500
const WRITE_MS = 2

/** Resolves when a run of the command has found nothing left to do. */
export function strike(
  world: World,
  history: History,
  { loses, at, noticedMs, killedMs, crashes }: DisasterSetup,
): Promise<void> {
  const { time, metadata, logs, options, trace } = world
  const { promise, resolve } = Promise.withResolvers<void>()
  let runs = 0
  const run = () => {
    const process = new Process('administrator', time, world.random(500 + runs))
    const deps = {
      metadata: metadataOf(process, world),
      client: askerOf(process, world.network, new Map()),
      ...{ encryption: NO_KEY, clock: process.clock, random: process.identities },
    }
    let isFinished = false
    const say = (text: string) => {
      isFinished = text.startsWith('Nothing needs')
      if (text.includes('may be lost') && !crashes)
        world.defects.push(`no node has crashed, but the plan says: ${text}`)
      world.mayBeTorn ||= /stays incomplete|cannot be checked/.test(text)
      for (const paragraph of text.split('\n\n')) trace.note(`recover: ${paragraph.split('\n')[0]}`)
    }
    const end = () => {
      if (process.isDead) return
      process.kill()
      if (isFinished) resolve()
      else time.after(AGAIN_MS, run)
    }
    if (runs++ === 0) time.after(killedMs, end)
    recover(deps, { yes: true, without: [], patienceMs: 5000, say })
      .catch(error => trace.note(`recover fails: ${error.message}`))
      .finally(end)
  }
  const destroy = () => {
    trace.note(`disaster: ${loses.join(' and ')}`)
    // A log that no file belongs to yet would simply be created again.
    const isMade = (name: string) => metadata.list(CREATED_STORES + name).some(({ value }) => value === STORE_MADE)
    if (loses.includes('logs')) logs.lose([...logs.logs.keys()].filter(isMade))
    // The copies of the metadata can lack the marks of the last moments.
    logs.isForgotten = name => {
      const record = metadata.entries.get(partitionKey(name))
      return (
        metadata.list(FENCES).length > 0 && record !== undefined && !parsePartition(record.value).log && !isMade(name)
      )
    }
    if (crashes) crash(world, history)
    // An etcd is not replaced within the time of a lease.
    const outageMs = loses.includes('metadata') ? options.leaseMs + 1000 : 0
    if (outageMs > 0) {
      metadata.isAway = true
      time.after(outageMs, () => metadata.replace())
    }
    time.after(outageMs + noticedMs, run)
  }
  let stalled = Promise.resolve()
  if (crashes) time.after(Math.max(0, at - STALL_MS), () => (stalled = stall(world)))
  time.after(at, () => void stalled.then(destroy))
  return promise
}

/**
 * Keeps every other partition of the table from committing its files, so that the crash takes its last writes. It
 * resolves when the earlier writes are committed, because only a backup can replace a partition without any entry.
 */
async function stall(world: World): Promise<void> {
  const replicas = [...world.nodes.values()].flatMap(({ host }) => host.replicas())
  const commits = replicas.filter(({ closed }) => !closed).map(replica => storeOf(replica).commit())
  const { partitions } = JSON.parse(world.metadata.list(TABLES)[0]!.value) as TableRecord
  const stalled = partitions.flatMap(({ id }, i) => (i % 2 === 0 ? id : []))
  for (const replica of replicas) {
    if (!stalled.includes(replica.partition)) continue
    const store = storeOf(replica)
    Object.defineProperties(store.keyspace, { isFull: { value: false }, isOverfull: { value: false } })
    Object.assign(store, { async commit() {} })
    Object.assign(replica, { async checkpoint() {} })
  }
  await Promise.all(commits)
}

function crash(world: World, history: History): void {
  for (const name of [...world.nodes.keys()]) {
    world.killNode(name, 'end of the process')
    world.time.after(AGAIN_MS, () => world.startNode(name))
  }
  world.hasCrashed = true
  history.crashedAt = history.moment()
}

/** Returns the file of a node's copy, whose content outlives the process. */
export function journalOf({ name, clock }: Process, { journals }: World): JournalFile {
  const write = (text: () => string) =>
    new Promise<void>(resolve => clock.after(WRITE_MS, () => resolve(void journals.set(name, text()))))
  return {
    read: async () => journals.get(name) ?? '',
    append: text => write(() => journals.get(name) + text),
    replace: text => write(() => text),
    setAside: () => write(() => ''),
  }
}
