/** Starts, maintains and transfers this node's leadership of one partition. */

import { retryUntilAborted } from '../../../base/async/retry.ts'
import { networkTimeouts } from '../../../base/network/network-timeouts.ts'
import { LeaderError, NotLeading } from '../../../engine/replica/errors.ts'
import type { Leader } from '../../../engine/replica/leader.ts'
import type { TransferState } from '../../../engine/replica/log/replica-progress.ts'
import type { Replica } from '../../../engine/replica/replica.ts'
import { LogLost } from '../../../ports/log/log.ts'
import type { Lease } from '../../../ports/metadata/metadata.ts'
import { recordedEnd } from '../../state/installation/log-ends.ts'
import { holdersOf, type PartitionRecord } from '../../state/records.ts'
import type { HostedDeps } from '../opening/deps.ts'
import { inTime, type Standing, standingsOf } from '../peers/furthest-replica.ts'
import { untilReady } from './child-readiness.ts'
import { LeaderKey } from './leader-key.ts'
import { LeadershipTransfer, type TransferTarget } from './leadership-transfer.ts'
import { PreferredLeader } from './preferred-leader.ts'
import { SchemaAdoption } from './schema-adoption.ts'

const RETRY_MS = 100

export type LeadershipHooks = {
  /** The leader failed and has stepped down. */
  onFailure(error: Error): void
  /** The follower failed; see `Replica.follow`. */
  lost(error: Error): void
  /** This node no longer holds the leader key. */
  deposed(): void
  /** Background work of the leader failed, so `serve` must be called again later. */
  interrupted(): void
  /** Rejects if the entries that the log has lost must not be restored. */
  approveRepair(): Promise<void>
  /** This node has become the leader. */
  leads(): void
}

export class Leadership {
  readonly key: LeaderKey
  readonly #deps: HostedDeps
  readonly #hooks: LeadershipHooks
  readonly #transfer: LeadershipTransfer
  readonly #preferred: PreferredLeader
  #record: PartitionRecord
  #adoption: SchemaAdoption | undefined

  constructor(record: PartitionRecord, deps: HostedDeps, hooks: LeadershipHooks) {
    this.#record = record
    this.#deps = deps
    this.#hooks = hooks
    this.key = new LeaderKey(deps.metadata, deps.node, record.id, deps.childNumber)
    this.#transfer = new LeadershipTransfer(record.id, deps)
    this.#preferred = new PreferredLeader(deps)
  }

  /** The target of an outgoing leadership transfer. */
  get successor(): Promise<string | undefined> | undefined {
    return this.#transfer.successor
  }

  assign(record: PartitionRecord): void {
    this.#record = record
  }

  #standings(): Promise<Standing[]> {
    return standingsOf(this.#record.id, this.#record.replicas, this.#deps)
  }

  /** Whether all other replicas are open and answer. */
  async allAnswer(): Promise<boolean> {
    const others = this.#record.replicas.filter(node => node !== this.#deps.node)
    return (await this.#standings()).length === others.length
  }

  /** Starts or continues leading. This node must hold the key. Errors: those of `Replica.lead`. */
  async serve(replica: Replica, lease: Lease): Promise<void> {
    if (replica.leader && this.#adoption?.lease !== lease) replica.stepDown('the lease is another one')
    if (!replica.leader) {
      const ahead = await this.#catchUp(replica)
      if (ahead?.lacksLog) throw new LogLost(`the log has lost entries that ${ahead.node} has applied`)
      if (ahead) return this.#giveBack(replica, lease, ahead.node, ahead.isStopped === true)
      await this.#lead(replica, lease)
    }
    this.#deps.followers.watch(this.#record.id, holdersOf(this.#record), () => replica.progress.applied)
    await this.#adoption!.perform(this.#record.schema)
  }

  /**
   * Applies the log to its end. Returns a replica that is still further, preferably a running one.
   * Errors: LogLost if the log has been longer, and no replica that answers has those entries.
   */
  async #catchUp(replica: Replica): Promise<Standing | undefined> {
    const { metadata, logs } = this.#deps
    const prepare = () => replica.prepare(undefined, [], this.#hooks.approveRepair)
    await prepare()
    const [standings, reached] = await Promise.all([
      this.#standings(),
      logs.isRemote ? recordedEnd(metadata, this.#record) : 0,
    ])
    const ahead = () => standings.filter(({ applied }) => applied > replica.progress.applied)
    // The former leader's last append may have arrived meanwhile.
    if (ahead().length > 0 || reached > replica.progress.applied) await prepare()
    if (ahead().length === 0 && reached > replica.progress.applied)
      throw new LogLost(`the log has lost the entries up to ${reached}, and no running replica has them`)
    return ahead().find(({ isStopped }) => !isStopped) ?? ahead()[0]
  }

  /** Takes over from a leader that has stepped down for a transfer. */
  async takeOver(replica: Replica, lease: Lease, transfer: TransferState): Promise<void> {
    const { epoch, applied, entries, version } = transfer
    const held = this.key.takeOver(lease, epoch, version).then(isTaken => {
      if (!isTaken) throw new NotLeading('the leader key changed during the transfer')
    })
    // `#lead` awaits this promise and handles its error.
    held.catch(() => {})
    await replica.prepare(applied, entries, this.#hooks.approveRepair)
    // A replica that lacks acknowledged writes must not lead.
    if (replica.progress.applied < applied.position) throw new NotLeading('the log has lost entries')
    // Later entries show that the transfer may have been given up. An epoch entry would then fence the elected leader.
    if (replica.progress.applied > applied.position) await held
    await this.#lead(replica, lease, held)
  }

  /** Transfers leadership to `to` if it can lead, and otherwise to the furthest replica that can. */
  async handOver(replica: Replica, leader: Leader, lease: Lease, to?: string): Promise<void> {
    const target = (to && (await this.#announceTo(to))) || (await this.#findTarget())
    await this.#give(replica, leader, lease, target)
  }

  /**
   * `next` is the node that an urgent request names. That node becomes the next leader even if this node cannot reach
   * it.
   */
  async #give(
    replica: Replica,
    leader: Leader,
    lease: Lease,
    target: TransferTarget | undefined,
    next?: string,
  ): Promise<void> {
    // The key's version is read now, before requests have to wait. Without it, the target reads the key itself.
    const version = await this.key.version(lease).catch(() => undefined)
    const { epoch } = leader
    const stepDown = () => {
      this.follow(replica, 'the partition is handed over')
      return { epoch, version, ...replica.transferState() }
    }
    const retireMs = next === undefined ? undefined : networkTimeouts(this.#deps).replicaAnswerMs
    if (!(await this.#transfer.give(leader, target, stepDown, retireMs))) await this.key.release(lease, next)
  }

  /** Transfers leadership to the preferred leader, if there is one. Returns 'later' while that replica lags. */
  async transferToPreferred(replica: Replica, lease: Lease): Promise<'now' | 'later' | undefined> {
    const preferred = await this.#preferred.of(this.#record, replica)
    if (!preferred || preferred === 'later') return preferred
    const target = await this.#announceTo(preferred.node)
    const { leader } = replica
    // The preferred leader may have started to shut down since it was chosen.
    if (!leader || !(target || preferred.isUrgent)) return undefined
    await this.#give(replica, leader, lease, target, preferred.isUrgent && preferred.node)
    return 'now'
  }

  /** Finishes the proposed writes and steps down. The key stays taken. */
  async stepDownForMove(replica: Replica, leader: Leader): Promise<void> {
    await this.#transfer.retire(leader)
    this.#deps.followers.forget(this.#record.id)
    replica.stepDown('the partition moves to another process')
  }

  /** Releases the key and names this node as the next leader. It retries for as long as the lease holds the key. */
  releaseToOwnNode(lease: Lease): Promise<void> {
    const { clock, node } = this.#deps
    return retryUntilAborted(clock, { pauseMs: RETRY_MS, signal: lease.lost }, () => this.key.release(lease, node))
  }

  /** Becomes a follower and releases the key. */
  giveWay(replica: Replica, lease: Lease): Promise<void> {
    this.follow(replica, 'another one may lead')
    return this.key.release(lease)
  }

  /** Releases the key if this node holds it. After a failure, the next reconciliation finds the key and tries again. */
  async giveUp(): Promise<void> {
    const { leaseKeeper, logger } = this.#deps
    const failed = (err: Error) => logger.debug({ err, partition: this.#record.id }, 'cannot release the leader key')
    if (leaseKeeper.lease) await this.key.release(leaseKeeper.lease).catch(failed)
  }

  /** Steps down if necessary and follows the log. */
  follow(replica: Replica | undefined, reason: string): void {
    this.#deps.followers.forget(this.#record.id)
    this.#adoption = undefined
    replica?.follow(reason, error => this.#hooks.lost(error))
  }

  /** Stops redirecting callers to the target of the last transfer. */
  forgetTransfer(): void {
    this.#transfer.forget()
  }

  async #findTarget(): Promise<TransferTarget | undefined> {
    for (const { node } of (await this.#standings()).filter(({ isStopped }) => !isStopped)) {
      const target = await this.#announceTo(node)
      if (target) return target
    }
    return undefined
  }

  /** Announces a transfer to `node`. Returns undefined if it refuses. */
  async #announceTo(node: string): Promise<TransferTarget | undefined> {
    try {
      await inTime(this.#deps, this.#deps.nodeClient.expect(node, this.#record.id))
      return { node, isExpecting: true }
    } catch (error) {
      return error instanceof LeaderError ? undefined : { node, isExpecting: false }
    }
  }

  /** Leaves the key to a replica that has acknowledged writes which the log lost. If it cannot lead, none does. */
  async #giveBack(replica: Replica, lease: Lease, ahead: string, isStopped: boolean): Promise<void> {
    const what = isStopped
      ? 'the log has lost entries that only a stopped replica has; the partition has no leader until it is repaired'
      : 'the log has lost entries; a replica that still has them will lead and restore them'
    this.#deps.logger.error({ partition: this.#record.id, node: ahead }, what)
    this.follow(replica, 'another replica is ahead')
    await this.key.release(lease, ahead)
  }

  async #lead(replica: Replica, lease: Lease, held?: Promise<void>): Promise<void> {
    const { logger } = this.#deps
    const leader = await replica.lead(lease, error => this.#hooks.onFailure(error), held)
    this.#transfer.forget()
    this.#hooks.leads()
    const { deposed, interrupted } = this.#hooks
    const ofChild = this.#record.isFork && { untilReady: () => untilReady(() => this.#record, replica, this.#deps) }
    this.#adoption = new SchemaAdoption(leader, lease, this.key, { logger, deposed, interrupted, ...ofChild })
  }
}
