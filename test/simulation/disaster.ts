/** Destroys the metadata, the logs or both during a run, and lets an administrator run `tavola recover`. */

import type { Encryption } from '../../server/cluster/recovery/copies.ts'
import type { JournalFile } from '../../server/cluster/recovery/copy-journal.ts'
import { recover } from '../../server/cluster/recovery/recover.ts'
import { FILE_MADE } from '../../server/cluster/state/records.ts'
import { KeyWrapper } from '../../server/ports/encryption/wrapping.ts'
import { CREATED_FILES } from '../../server/ports/metadata/keys.ts'
import { Process } from './environment/process.ts'
import { askerOf } from './environment/rpc.ts'
import { metadataOf } from './roles/base.ts'
import type { World } from './world.ts'

export type DisasterSetup = {
  loses: ('metadata' | 'logs')[]
  /** Milliseconds after the clients have begun. */
  at: number
  /** The time until the administrator starts the command. */
  noticedMs: number
  /** The time after which its first run is killed. */
  killedMs: number
}

/** The simulated metadata has no secrets. */
export const NO_KEY: Encryption = { isEnabled: false, wrapper: new KeyWrapper([]) }

const AGAIN_MS = 500
const WRITE_MS = 2

/** Resolves when a run of the command has found nothing left to do. */
export function strike(world: World, { loses, at, noticedMs, killedMs }: DisasterSetup): Promise<void> {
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
      if (text.includes('may be lost')) world.defects.push(`no node has crashed, but the plan says: ${text}`)
      trace.note(`recover: ${text.split('\n')[0]}`)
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
  time.after(at, () => {
    trace.note(`disaster: ${loses.join(' and ')}`)
    // A log that no file belongs to yet would simply be created again.
    const isMade = (name: string) => metadata.list(CREATED_FILES + name).some(({ value }) => value === FILE_MADE)
    if (loses.includes('logs')) logs.lose([...logs.logs.keys()].filter(isMade))
    // An etcd is not replaced within the time of a lease.
    const outageMs = loses.includes('metadata') ? options.leaseMs + 1000 : 0
    if (outageMs > 0) {
      metadata.isAway = true
      time.after(outageMs, () => metadata.replace())
    }
    time.after(outageMs + noticedMs, run)
  })
  return promise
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
