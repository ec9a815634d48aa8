/** A region's connection to one peer: it creates the peer if necessary, exchanges the group's state, and receives. */

import { Periodic } from '../../../base/async/periodic.ts'
import { abortedWhen } from '../../../base/async/signal.ts'
import { OUTDATED_REGION, PeerError, type PeerProgress, type Synchronized } from '../../../cluster/state/regions.ts'
import { keySecretOf } from '../../../cluster/state/tables/table-encryption.ts'
import {
  isGlobal,
  type Member,
  merged,
  outdatedOf,
  type Peer,
  peersOf,
  type ReplicationGroup,
  selfOf,
  withStatus,
} from '../../../data/model/replication-group.ts'
import { definedNames, type GlobalTable } from '../../../data/model/table.ts'
import { cannotHideKeys, exposedSecret } from '../checks.ts'
import { type Answer, addressOf, callRegion } from '../peer-client.ts'
import type { RunDeps } from './deps.ts'
import { EpochKeeper } from './epoch-keeper.ts'
import { reopen } from './inbox.ts'
import { Receiver } from './receiver.ts'

/** A peer that refuses to create the table with one of these errors would do so again. */
const FINAL_REFUSALS = ['ValidationException', 'ResourceInUseException', 'LimitExceededException']
const MAX_FIRST_PARTITIONS = 1024

export class PeerLink {
  readonly receiver: Receiver
  readonly epochs: EpochKeeper
  /** What the peer has received, in this region's time. */
  synchronized: Synchronized | undefined
  /** Is called if the peer refuses to create its table. */
  onRefused: (error: Error) => void = () => {}
  /** Is called when the link is no longer idle. */
  onActive: () => void = () => {}
  readonly #deps: RunDeps
  readonly #peer: Peer
  readonly #exchanges: Periodic
  readonly #figures: Omit<PeerProgress, 'inbox' | 'region' | 'error' | 'loss'>
  #measuredAt: number
  #error: Error | undefined
  #failures = 0
  #isCreated = false
  #isClosing = false
  /** Whether the next exchange was postponed because the link is idle. */
  #isResting = false
  /** The state that the peer is known to have. */
  #shared = ''

  constructor(deps: RunDeps, peer: Peer, saved: PeerProgress | undefined) {
    const { clock } = deps
    this.#exchanges = new Periodic(clock, () => this.#pauseMs(), this.#exchange, this.#failed)
    this.#deps = { ...deps, signal: abortedWhen(() => deps.signal.aborted || !this.#exchanges.isStarted) }
    this.#peer = peer
    const { lagMs = 0, backlog = 0, clockOffsetMs = 0, awayMs = 0 } = saved ?? {}
    this.#figures = { lagMs, backlog, clockOffsetMs, awayMs }
    this.#measuredAt = clock.monotonic()
    this.receiver = new Receiver(this.#deps, peer, saved?.inbox)
    this.epochs = new EpochKeeper(this.#deps, peer.id)
    this.receiver.onFinal = () => this.#exchanges.runAfter(0)
    this.receiver.onActive = () => this.#resume()
    this.#exchanges.start()
    this.#exchanges.runAfter(0)
  }

  stop(): void {
    this.#exchanges.stop()
  }

  /** Tells the peer of a change without waiting for the next exchange. */
  share(): void {
    if (this.#failures > 0 || stateOf(this.#deps.table().group) === this.#shared) return
    this.#isResting = false
    this.#exchanges.runAfter(0)
  }

  get isIdle(): boolean {
    return this.#failures === 0 && this.#member().status === 'ACTIVE' && this.receiver.isIdle
  }

  #resume(): void {
    if (this.#isResting) this.#exchanges.runAfter(this.#deps.timing.exchangeMs)
    this.#isResting = false
    this.onActive()
  }

  /** Whether the peer is being deleted, and all of its writes have arrived. */
  get isDrained(): boolean {
    return this.#isClosing && this.receiver.hasEnded
  }

  progress(): PeerProgress {
    const { clock, timing } = this.#deps
    const figures = this.#figures
    // A frozen process has not seen the peer fail.
    const passedMs = Math.round(Math.min(clock.monotonic() - this.#measuredAt, 2 * timing.exchangeMs))
    this.#measuredAt = clock.monotonic()
    const errors = [this.#error, ...this.receiver.errors.values()].filter(error => error !== undefined)
    figures.awayMs = errors.some(error => error instanceof PeerError) ? figures.awayMs + passedMs : this.#awayMs()
    const unmeasured = { lagMs: this.#error ? figures.lagMs + passedMs : 0 }
    Object.assign(figures, this.receiver.measure() ?? unmeasured)
    return {
      region: this.#peer.region,
      inbox: this.receiver.inbox,
      ...figures,
      error: errors[0]?.message,
      loss: this.#loss(),
    }
  }

  #loss(): PeerProgress['loss'] {
    const code = this.#error instanceof PeerError ? this.#error.code : undefined
    if (code === OUTDATED_REGION) return 'too-old'
    // A peer that has never listed its partitions may just not know this region yet.
    return code === 'ResourceNotFoundException' && this.receiver.inbox.cursors ? 'missing' : undefined
  }

  /** A new controller keeps the count until the peer has answered. */
  #awayMs(): number {
    return this.#shared === '' ? this.#figures.awayMs : 0
  }

  #member(): Member {
    return this.#deps.table().group.members[this.#peer.id]!
  }

  #pauseMs(): number {
    const { busyMs, exchangeMs, idleExchangeMs } = this.#deps.timing
    this.#isResting = false
    if (this.#failures > 0) return Math.min(busyMs * 2 ** this.#failures, exchangeMs)
    const isLeaving = selfOf(this.#deps.table().group).status === 'LEAVING'
    const isBusy = isLeaving || this.#member().status === 'DELETING' || this.receiver.awaitsSuccessors
    if (isBusy) return busyMs
    this.#isResting = this.isIdle
    return this.#isResting ? idleExchangeMs : exchangeMs
  }

  readonly #failed = (err: Error): void => {
    this.#error = err
    this.onActive()
    if (++this.#failures === 5)
      this.#deps.logger.warn({ err, table: this.#deps.table().name }, 'a peer of a global table fails; retrying')
  }

  readonly #exchange = async (): Promise<void> => {
    const { clock, timing, signal } = this.#deps
    const table = this.#deps.table()
    if (signal.aborted || !isGlobal(table)) return
    const { status, source } = this.#member()
    if (status === 'CREATING' && source === table.group.self && !this.#isCreated) await this.#create(table)
    const epoch = await this.epochs.read()
    const sentAt = clock.now()
    const start = clock.monotonic()
    const request = { ...addressOf(table, this.#peer), epoch, state: table.group }
    const answer = await callRegion(this.#deps, this.#peer.region, 'Exchange', request, timing.timeoutMs)
    this.#noteClock(answer.now - sentAt, clock.monotonic() - start)
    const next = (current: GlobalTable) => this.#learn(current, answer)
    if (next(this.#deps.table()).group !== this.#deps.table().group) await this.#deps.change(next)
    if (answer.epoch !== undefined && !signal.aborted) await this.epochs.follow(answer.epoch)
    if (this.#failures > 0 || this.#shared === '') reopen(this.receiver.inbox)
    this.#error = undefined
    this.#failures = 0
    const { state, partitions, synchronized } = answer
    if (!state || !partitions || answer.epoch === undefined) return
    if (signal.aborted || outdatedOf(this.#deps.table())?.kind === 'too-old') return
    this.#shared = stateOf({ ...table.group, ...state })
    this.synchronized = synchronized && { at: sentAt - synchronized.ageMs, members: synchronized.members }
    this.epochs.observe(this.synchronized, epoch, answer.epoch)
    // A region that is being filled has no writes yet, and one that is being deleted takes none.
    if (this.#member().status === 'CREATING' || this.#deps.table().status === 'DELETING') return
    this.receiver.follow(partitions, this.#peer.createdAt > selfOf(table.group).createdAt)
    this.#isClosing = answer.isClosing === true
  }

  /** The peer read its clock at some time during the call, so smaller offsets than half of it cannot be told from none. */
  #noteClock(aheadMs: number, callMs: number): void {
    const offset = aheadMs - callMs / 2
    const known = this.#figures.clockOffsetMs
    if (Math.abs(offset - known) > callMs / 2 + 10) this.#figures.clockOffsetMs = Math.round(offset)
  }

  #learn(table: GlobalTable, { state, hasLeft, callerIs }: Answer<'Exchange'>): GlobalTable {
    let group = state ? merged(table.group, state) : table.group
    if (hasLeft) group = withStatus(group, this.#peer.id, 'LEFT')
    // A region that has ended its own part in the group does not decide about the remaining members.
    if (callerIs && !(hasLeft && peersOf({ group }).length > 0)) group = withStatus(group, group.self, callerIs)
    return { ...table, group }
  }

  async #create(table: GlobalTable): Promise<void> {
    const { encryption, timing } = this.#deps
    const { region } = this.#peer
    const keySecret = (await keySecretOf(table, encryption))?.export().toString('hex')
    const request = { ...addressOf(table, this.#peer), state: table.group, ...definitionOf(table), keySecret }
    try {
      const exposed = keySecret && exposedSecret(this.#deps, region)
      if (exposed) throw exposed
      const { keySecretId } = await callRegion(this.#deps, region, 'CreateReplica', request, timing.timeoutMs)
      // Another installation can run any version. One that ignores the secret would miss every deletion.
      if (keySecretId !== table.keySecretId) throw cannotHideKeys(region)
      this.#isCreated = true
    } catch (error) {
      if (!(error instanceof PeerError) || !FINAL_REFUSALS.includes(error.code ?? '')) throw error
      this.onRefused(error)
      await this.#deps.change(current => ({ ...current, group: withStatus(current.group, this.#peer.id, 'REMOVED') }))
      throw error
    }
  }
}

/** Equal states give equal texts, because statuses and versions only advance. */
function stateOf({ members, settings }: ReplicationGroup): string {
  const statuses = Object.entries(members).map(([id, { status }]) => id + status)
  const versions = Object.entries(settings).map(([name, { version, by }]) => name + version + by)
  return [...statuses, ...versions].sort().join()
}

/** Returns what never changes in a table. */
function definitionOf({ attributeDefinitions, keySchema, localIndexes, stream, keySalt, partitions }: GlobalTable) {
  const names = [{ keySchema }, ...localIndexes].flatMap(definedNames)
  const locals = localIndexes.map(index => ({
    IndexName: index.name,
    KeySchema: index.keySchema,
    Projection: index.projection,
  }))
  return {
    definition: {
      AttributeDefinitions: attributeDefinitions.filter(({ AttributeName }) => names.includes(AttributeName)),
      KeySchema: keySchema,
      LocalSecondaryIndexes: locals.length > 0 ? locals : undefined,
      StreamSpecification: { StreamEnabled: true, StreamViewType: stream!.viewType },
    },
    keySalt,
    partitions: Math.min(partitions.length, MAX_FIRST_PARTITIONS),
  }
}
