/**
 * Asks the peers whether this region has started from an older copy, before a new process serves its global tables.
 * Replication would find that out too, but only after some requests had seen old items.
 *
 * A peer that does not answer holds nothing back, because a region must be able to start while it is cut off.
 */
import pLimit from 'p-limit'
import { forEachAtOnce } from '../../base/async/concurrency.ts'
import { callLeader } from '../../cluster/router/leader-client.ts'
import { PeerError } from '../../cluster/state/regions.ts'
import { qualifiedName } from '../../data/model/account.ts'
import { type Outdated, type Peer, peersOf, regionFenceOf } from '../../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../../data/model/table.ts'
import type { Server } from '../../gateway/service.ts'
import { Epochs } from './epochs.ts'
import { markOutdated } from './peer-api/outdated.ts'
import { type Answer, addressOf, callRegion } from './peer-client.ts'

export type StartCheckDeps = Pick<
  Server,
  'tables' | 'leaders' | 'regions' | 'realm' | 'metadata' | 'clock' | 'random' | 'logger'
>

const PEER_TIMEOUT_MS = 3000
const CALLS_AT_ONCE = 16

export class StartCheck {
  readonly #deps: StartCheckDeps
  /** The running checks, by table ID. */
  readonly #running = new Map<string, Promise<void>>()
  /** These regions are not asked about further tables, which would each wait for the timeout. */
  readonly #unreachable = new Set<string>()
  readonly #inTurn = pLimit(CALLS_AT_ONCE)

  constructor(deps: StartCheckDeps, tables: GlobalTable[], storageRuns = Promise.resolve()) {
    this.#deps = deps
    for (const table of tables)
      this.#running.set(
        table.id,
        storageRuns.then(() => this.#check(table)),
      )
  }

  /** Returns undefined if the table's record has the result. The promise never rejects. */
  pending(table: TableRecord): Promise<void> | undefined {
    return this.#running.get(table.id)
  }

  async #check(table: GlobalTable): Promise<void> {
    const name = qualifiedName(table)
    const failed = (err: Error) =>
      this.#deps.logger.info({ err, table: name }, 'a global table is served without a check for an older copy')
    const checkWith = async (peer: Peer) => {
      const outdated = await this.#compare(table, peer, await this.#inTurn(() => this.#ask(table, peer)))
      const self = addressOf(table, peer).from
      if (!outdated) return
      await markOutdated(table, { from: peer.id, to: self }, { server: this.#deps }, outdated)
      await this.#deps.tables.refresh(name)
    }
    await Promise.all(peersOf(table).map(peer => checkWith(peer).catch(failed)))
    this.#running.delete(table.id)
  }

  async #ask(table: GlobalTable, peer: Peer): Promise<Answer<'Received'>> {
    if (this.#unreachable.has(peer.region)) throw new PeerError(`The region ${peer.region} does not answer.`)
    try {
      return await callRegion(this.#deps, peer.region, 'Received', addressOf(table, peer), PEER_TIMEOUT_MS)
    } catch (error) {
      if (error instanceof PeerError && error.code === undefined) this.#unreachable.add(peer.region)
      throw error
    }
  }

  /** Applies the same two tests as the peer's next Pull would. */
  async #compare(table: GlobalTable, peer: Peer, received: Answer<'Received'>): Promise<Outdated | undefined> {
    const { metadata, leaders, clock, random } = this.#deps
    const { group, partitions } = table
    if (await new Epochs(metadata).isTooOld(group.self, peer.id, received.epoch)) return { kind: 'too-old' }
    if (group.outdated?.[peer.id]) return undefined
    const own = new Set(partitions.map(({ id }) => id))
    let isBehind = false
    await forEachAtOnce(received.cursors, CALLS_AT_ONCE, async ({ partition, after, marks }) => {
      if (isBehind || !own.has(partition)) return
      const request = { replica: regionFenceOf(group), after, marks, waitMs: 0 }
      const { isRewound } = await callLeader(leaders, clock, partition, leader => leader.replication.pull(request))
      if (isRewound) isBehind = true
    })
    return isBehind ? { kind: 'behind', comparison: random.uuid() } : undefined
  }
}
