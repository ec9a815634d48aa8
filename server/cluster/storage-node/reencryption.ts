/**
 * The background task that brings this process's replicas to their tables' current data keys, one replica at a time.
 * Its progress is stored in each file, so it continues after a restart. ports/encryption/README.md describes the phases.
 */

import { type Clock, sleep } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { Pacer } from '../../base/pacer.ts'
import { Periodic } from '../../base/periodic.ts'
import type { Replica } from '../../engine/replica/replica.ts'
import type { EncryptionState } from '../../engine/store/encryption.ts'
import type { LogStore } from '../../ports/log/log.ts'
import type { HostedPartition } from './hosted-partition.ts'
import { NoRoom, type PartitionFiles } from './partition-files.ts'

const INTERVAL_MS = 500
/** A round looks at every replica, so a node with many waits longer. */
const INTERVAL_MS_PER_REPLICA = 1
/** The delay after a failure. It is long because an attempt may copy a whole file. */
const RETRY_MS = 15_000

export type ReencryptionDeps = {
  clock: Clock
  logger: Logger
  logs: LogStore
  files: PartitionFiles
  hosted(): Iterable<HostedPartition>
  bytesPerSecond: number
}

export class Reencryption extends Periodic {
  readonly #deps: ReencryptionDeps
  /** For each compacted file, a function that tells whether the log files from before then are deleted. */
  readonly #erasures = new WeakMap<EncryptionState, () => boolean>()

  constructor(deps: ReencryptionDeps) {
    const intervalMs = () => Math.max(INTERVAL_MS, [...deps.hosted()].length * INTERVAL_MS_PER_REPLICA)
    super(deps.clock, intervalMs, () => this.#round())
    this.#deps = deps
  }

  async #round(): Promise<void> {
    await this.#forEach(hasRowsOrFileToEncrypt, async (replica, hosted) => {
      await this.#rewriteRows(replica)
      const { state } = replica.encryption
      if (!this.#mayWorkOn(replica) || state?.phase !== 'file') return
      const { files } = this.#deps
      if (!(await files.hasRoomFor(replica.space.bytes)))
        throw new NoRoom('the disk has too little room for a new copy of a partition file')
      // The files that were kept for inspection have the old rows too.
      await files.deleteStopped(replica.partition)
      await replica.encryption.rewriteFiles(state, async () => {
        // A copy for another node keeps the old files until it ends or is abandoned.
        while (hosted.outgoingCopies > 0 && this.#mayWorkOn(replica)) await sleep(this.#deps.clock, INTERVAL_MS)
        return hosted.outgoingCopies === 0
      })
    })
    let erasure: Promise<() => boolean> | undefined
    // The controller waits for the leader of the latest epoch (INV-E7).
    for (const { replica, isStopped } of this.#deps.hosted())
      if (replica?.leader && replica.encryption.state && !isStopped && this.#mayWorkOn(replica))
        replica.checkNotFenced()
    await this.#forEach(awaitsLog, replica =>
      this.#awaitLog(replica, () => (erasure ??= this.#deps.logs.startNewFile?.())),
    )
  }

  async #forEach(
    isDue: (replica: Replica) => boolean,
    work: (replica: Replica, hosted: HostedPartition) => Promise<void>,
  ): Promise<void> {
    for (const hosted of filtered(this.#deps.hosted(), isDue)) {
      const { id: partition, replica, isStopped } = hosted
      if (!replica || isStopped || !this.#mayWorkOn(replica) || !isDue(replica)) continue
      await work(replica, hosted).catch(error => {
        if (!this.#mayWorkOn(replica) || !hosted.holds(replica)) return
        this.#deps.logger.warn({ err: error, partition }, 'background encryption was interrupted; retrying')
        this.runAfter(RETRY_MS)
      })
    }
  }

  #mayWorkOn(replica: Replica): boolean {
    return this.isStarted && !replica.closed && !replica.damage
  }

  async #rewriteRows(replica: Replica): Promise<void> {
    const { clock, bytesPerSecond } = this.#deps
    const { encryption } = replica
    const pacer = new Pacer(clock, bytesPerSecond)
    while (this.#mayWorkOn(replica) && (encryption.hasNewKey || encryption.state?.phase === 'rows')) {
      const bytes = await encryption.rewritePage()
      if (bytes === undefined) return
      await sleep(clock, pacer.charge(bytes))
    }
  }

  async #awaitLog(replica: Replica, startNewFile: () => Promise<() => boolean> | undefined): Promise<void> {
    const state = replica.encryption.state!
    if (!this.#erasures.has(state)) {
      const isErased = (await startNewFile()) ?? (() => true)
      if (!this.#mayWorkOn(replica)) return
      await replica.checkpoint()
      this.#erasures.set(state, isErased)
    }
    if (this.#mayWorkOn(replica) && replica.log.isTrimmed(state.position!) && this.#erasures.get(state)!())
      await replica.encryption.finish(state)
  }
}

/** Returns a snapshot, because replicas come and go during the work. */
function filtered(all: Iterable<HostedPartition>, isDue: (replica: Replica) => boolean): HostedPartition[] {
  const due: HostedPartition[] = []
  for (const hosted of all) if (hosted.replica && isDue(hosted.replica)) due.push(hosted)
  return due
}

function hasRowsOrFileToEncrypt({ encryption: { state, hasNewKey } }: Replica): boolean {
  return hasNewKey || state?.phase === 'rows' || state?.phase === 'file'
}

function awaitsLog({ encryption }: Replica): boolean {
  return encryption.state?.phase === 'log'
}
