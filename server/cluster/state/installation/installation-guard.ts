/**
 * The metadata as a process of one installation may use it. An empty or foreign etcd looks like an outage: calls throw
 * MetadataLost, watches report nothing, and caches keep their content. Work resumes when the right etcd is back.
 * After `tavola recover` has rewritten the metadata, the process must start again, because its caches are void.
 * A process that an upgrade has locked out starts again too, and then waits without being ready.
 *
 * INV-H3  A process acts only on metadata that holds the ID of its installation.
 *
 * The fence of the etcd adapter enforces this for every call. The guard follows the state in order to report it. With
 * an adapter that has no fence, calls are refused from the moment the guard has noticed, and watches are not held back.
 */

import { Periodic } from '../../../base/async/periodic.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Quorum } from '../../../base/network/quorum.ts'
import type { EtcdSpace } from '../../../ports/etcd/space.ts'
import { INSTALLATION, PARTITIONS, STRANGERS } from '../../../ports/metadata/keys.ts'
import {
  type Commit,
  type Lease,
  type Metadata,
  type MetadataChange,
  type MetadataEntry,
  MetadataLost,
} from '../../../ports/metadata/metadata.ts'
import { type OwnRevision, PROTOCOL } from '../protocol.ts'
import {
  addFence,
  fenceKey,
  type Installation,
  type InstallationRecord,
  isLockedOut,
  readStoredInstallation,
  readStrangers,
  type Stranger,
  suspension,
} from './installation.ts'

export type InstallationGuardDeps = OwnRevision & { metadata: Metadata; clock: Clock; logger: Logger }

export type Member = Stranger & {
  /**
   * Returns the ID that this process expects, or undefined if it cannot accept this etcd. It is called until etcd has
   * matched once, and the ID is fixed from then on.
   */
  identify(): Promise<string | undefined>
  /** Is awaited before each new lease, and rejects if the process must not take one. */
  verify?(): Promise<void>
}

/** A watch starts the checks. The intervals are for a lost etcd, and as a fallback. */
const LOST_CHECK_MS = 1000
const CHECK_MS = 60_000

const LOCKED_OUT = 'the cluster has been upgraded, so this process must be started with the version of the others'

export class InstallationGuard implements Metadata {
  /** Resolves when etcd has matched for the first time. */
  readonly found: Promise<Installation>
  /**
   * Resolves when etcd holds a later generation, is itself again after a snapshot, or has locked this revision out. This
   * guard then stays closed.
   */
  readonly superseded: Promise<void>
  readonly #found = Promise.withResolvers<Installation>()
  readonly #superseded = Promise.withResolvers<void>()
  readonly #deps: InstallationGuardDeps
  readonly #member: Member
  readonly #revision: number
  readonly #checks: Periodic
  readonly #leases = new Set<Lease>()
  #own: (Installation & { view: Metadata }) | undefined
  #isLost = false
  #isLockedOut = false
  /**
   * Whether etcd was restored from a snapshot of this installation while the process ran. Its caches may then hold
   * records of that snapshot.
   */
  #hasMetEtcdSnapshot = false
  #noteLease: Lease | undefined
  #unwatch = () => {}

  constructor(deps: InstallationGuardDeps, member: Member) {
    this.#deps = deps
    this.#member = member
    this.#revision = deps.revision ?? PROTOCOL
    this.found = this.#found.promise
    this.superseded = this.#superseded.promise
    this.#checks = new Periodic(
      deps.clock,
      () => (this.#isLost ? LOST_CHECK_MS : CHECK_MS),
      () => this.#check(),
      error => {
        deps.logger.debug({ err: error }, 'cannot check the ID of the installation; retrying')
        this.#checks.runAfter(LOST_CHECK_MS)
      },
    )
  }

  /** Resolves after the first check, whatever its result. Errors: MetadataUnavailable, and those of `identify`. */
  async start(): Promise<void> {
    await this.#check()
    this.#checks.start()
    this.#unwatch = await this.#deps.metadata.watch(INSTALLATION, () => this.#checks.runAfter(0))
  }

  isLost(): boolean {
    return this.#isLost
  }

  /** Why this process cannot use etcd, while it is lost. */
  get reason(): string {
    return this.#isLockedOut ? LOCKED_OUT : new MetadataLost().message
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    return this.#view().get(key)
  }

  async list(prefix: string): Promise<MetadataEntry[]> {
    return this.#view().list(prefix)
  }

  async commit(commit: Commit): Promise<boolean> {
    return this.#view().commit(commit)
  }

  async watch(prefix: string, listener: (changes: MetadataChange[], revision?: number) => void): Promise<() => void> {
    return this.#view().watch(prefix, listener)
  }

  async lease(): Promise<Lease> {
    await this.#member.verify?.()
    const lease = await this.#view().lease()
    this.#leases.add(lease)
    lease.lost.addEventListener('abort', () => this.#leases.delete(lease))
    return lease
  }

  async space(): Promise<EtcdSpace | undefined> {
    return this.#deps.metadata.space?.()
  }

  async quorum(): Promise<Quorum | undefined> {
    return this.#deps.metadata.quorum?.()
  }

  /** This also closes the guarded metadata. */
  async close(): Promise<void> {
    const { metadata } = this.#deps
    this.#checks.stop()
    this.#unwatch()
    if (this.#own && this.#own.view !== metadata) await this.#own.view.close()
    await metadata.close()
  }

  #view(): Metadata {
    if (this.#isLost || !this.#own) throw new MetadataLost()
    return this.#own.view
  }

  async #check(): Promise<void> {
    const { metadata, logger } = this.#deps
    const expected = this.#own?.id ?? (await this.#member.identify())
    const stored = await readStoredInstallation(metadata)
    const record = stored?.record
    const actual = record?.id
    const isOtherGeneration = this.#own !== undefined && this.#own.generation !== record?.generation
    const isSuspended = record?.isSuspended === true
    this.#hasMetEtcdSnapshot ||= this.#own !== undefined && actual === expected && !isOtherGeneration && isSuspended
    this.#isLockedOut = actual === expected && isLockedOut(record, this.#revision)
    const isOther = expected === undefined || actual !== expected || isOtherGeneration
    const isStranger = isOther || isSuspended || this.#hasMetEtcdSnapshot || this.#isLockedOut
    const isLost = isStranger || (await this.#isImpostor())
    if (!isLost && !(await addFence(metadata, stored!, this.#revision))) return this.#check()
    if (isLost && !this.#isLost) logger.error({ expected, actual }, this.reason)
    if (!isLost && this.#isLost) logger.info({ installation: actual }, 'etcd holds the metadata again')
    this.#isLost = isLost
    if (!isLost) this.#accept(record!)
    // A lease can outlive the keys that it protected, and a leader must not go on serving by it.
    else await Promise.allSettled([...this.#leases].map(lease => lease.revoke()))
    if (record && this.#isSupersededBy(record)) return this.#superseded.resolve()
    if (isOtherGeneration && this.#member.isStorage) await this.#suspendEarlierGeneration()
    await (isStranger ? this.#leaveNote() : this.#removeNote())
  }

  #accept({ id, generation }: Installation): void {
    const { metadata } = this.#deps
    const key = fenceKey({ id, generation }, this.#revision)
    // A storage node must see an older etcd in order to suspend it (INV-D2).
    const fence = { key, isClosed: () => this.#isLost, refusesOlder: !this.#member.isStorage }
    this.#own ??= { id, generation, view: metadata.fenced?.(fence) ?? metadata }
    this.#found.resolve({ id, generation })
  }

  #isSupersededBy({ id, generation = 0, isSuspended, replaces }: InstallationRecord): boolean {
    const own = this.#own
    if (own === undefined || isSuspended || ![id, replaces].includes(own.id)) return false
    const ownGeneration = own.generation ?? 0
    return this.#isLockedOut || generation > ownGeneration || (generation === ownGeneration && this.#hasMetEtcdSnapshot)
  }

  /** The volumes from before a recovery look intact to a starting API server, which would serve their keys and policies. */
  async #suspendEarlierGeneration(): Promise<void> {
    const { metadata } = this.#deps
    const stored = await readStoredInstallation(metadata)
    if (!stored || !this.#own) return
    const { record, version } = stored
    if (record.id !== this.#own.id || record.isSuspended || (record.generation ?? 0) >= (this.#own.generation ?? 0))
      return
    const guards = [{ key: INSTALLATION, version }]
    await metadata.commit({ ...suspension({ ...record, witness: this.#member.name }), guards })
  }

  /**
   * A process that remembers nothing may have given an emptied etcd a new ID. The evidence is that etcd has no
   * partitions, while storage nodes of another installation use it.
   */
  async #isImpostor(): Promise<boolean> {
    const { metadata } = this.#deps
    const others = (await readStrangers(metadata)).filter(({ name }) => name !== this.#member.name)
    return others.some(({ isStorage }) => isStorage) && (await metadata.list(PARTITIONS)).length === 0
  }

  async #leaveNote(): Promise<void> {
    const { metadata } = this.#deps
    const { name, isStorage, address } = this.#member
    const key = STRANGERS + name
    const value = JSON.stringify({ name, isStorage, address, revision: this.#revision } satisfies Stranger)
    const hasLease = this.#noteLease !== undefined && !this.#noteLease.lost.aborted
    if (hasLease && (await metadata.get(key))?.value === value) return
    if (!hasLease) this.#noteLease = await metadata.lease()
    await metadata.commit({ guards: [], puts: [{ key, value, lease: this.#noteLease }] })
  }

  async #removeNote(): Promise<void> {
    const lease = this.#noteLease
    this.#noteLease = undefined
    await lease?.revoke()
  }
}
