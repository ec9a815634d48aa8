/** This region's work for one global table: its links to the peers, its status, its settings and its progress record. */
import { Periodic } from '../../../base/async/periodic.ts'
import { abortedWhen } from '../../../base/async/signal.ts'
import { progressKey, type RegionProgress } from '../../../cluster/state/regions.ts'
import { DynamoError } from '../../../data/model/errors.ts'
import {
  isGlobal,
  type Outdated,
  outdatedOf,
  overruledChanges,
  peersOf,
  selfOf,
  withOutdated,
} from '../../../data/model/replication-group.ts'
import type { GlobalTable, TableRecord } from '../../../data/model/table.ts'
import { withAdoptedSettings, withNextIndexChange } from '../adopt-settings.ts'
import { withoutConflicts } from '../conflicts.ts'
import type { PeerReport } from '../metrics.ts'
import { Collector } from './collector.ts'
import type { RunDeps } from './deps.ts'
import { advanceMembers, commonTime, isLeaving, sourceOf } from './membership.ts'
import { PeerLink } from './peer-link.ts'
import { shareScaling } from './share-scaling.ts'

/** An unchanged record is written after this many exchanges, only to move `synchronized` on. */
const UNCHANGED_EXCHANGES = 11

export class RegionRun {
  readonly progress: RegionProgress
  readonly #deps: RunDeps
  readonly #links = new Map<string, PeerLink>()
  readonly #rounds: Periodic
  readonly #collector: Collector
  #saved = { text: '', at: Number.NEGATIVE_INFINITY }
  /** Whether the next round, and the next removal of tombstones, were postponed because the table is idle. */
  #isResting = false
  #collectsLate = false
  #loggedOutdated: Outdated['kind'] | undefined
  #loggedOverruled: string[]
  #leavingSince: number | undefined
  #scaled = { table: undefined as GlobalTable | undefined, at: 0 }

  constructor(deps: RunDeps, progress: RegionProgress) {
    const { clock, logger, timing } = deps
    const onError = (err: Error) => logger.warn({ err, table: progress.table }, 'replication was interrupted; retrying')
    const pauseMs = () => {
      this.#isResting = this.#isIdle()
      if (this.#isResting) return timing.idleExchangeMs
      return this.#isBusy() ? timing.busyMs : timing.exchangeMs
    }
    this.#rounds = new Periodic(clock, pauseMs, () => this.#round(), onError)
    this.#deps = { ...deps, signal: abortedWhen(() => deps.signal.aborted || !this.#rounds.isStarted) }
    this.progress = progress
    this.#loggedOverruled = overruledChanges(deps.table().group)
    this.#collector = new Collector(this.#deps, () => {
      this.#collectsLate = this.#isIdle()
      return this.#collectsLate ? timing.idleCollectMs : timing.collectMs
    })
    this.#collector.start()
    this.#rounds.start()
    this.wake()
  }

  wake(): void {
    this.#isResting = false
    this.#rounds.runAfter(0)
  }

  /** Returns to the usual intervals after the table was idle. */
  resume(): void {
    const { exchangeMs, collectMs } = this.#deps.timing
    if (this.#isResting) this.#rounds.runAfter(exchangeMs)
    if (this.#collectsLate) this.#collector.runAfter(collectMs)
    this.#isResting = this.#collectsLate = false
  }

  stop(): void {
    this.#rounds.stop()
    this.#collector.stop()
    for (const link of this.#links.values()) link.stop()
  }

  reports(): PeerReport[] {
    return [...this.#links.values()].map(link => ({
      ...link.progress(),
      ...link.receiver.counters,
      table: this.progress.table,
    }))
  }

  /** The writes of this region reach the logs of its peers, so it is idle if all of them are. */
  #isIdle(): boolean {
    const links = [...this.#links.values()]
    return links.length > 0 && links.every(link => link.isIdle) && !this.#isBusy() && !this.progress.settingsError
  }

  #isBusy(): boolean {
    const table = this.#deps.table()
    return (
      selfOf(table.group).status === 'CREATING' || this.#isSomeoneLeaving(table) || outdatedOf(table)?.kind === 'behind'
    )
  }

  #isSomeoneLeaving(table: GlobalTable): boolean {
    return [selfOf(table.group), ...peersOf(table)].some(({ status }) => status === 'LEAVING' || status === 'DELETING')
  }

  async #round(): Promise<void> {
    if (this.#deps.signal.aborted || !isGlobal(this.#deps.table())) return
    // Peers learn that this region has left from its record, so the record comes first.
    if (this.#saved.text === '') await this.#save()
    if (selfOf(this.#deps.table().group).status !== 'CREATING') await this.#adoptSettings()
    if (this.#deps.signal.aborted || !isGlobal(this.#deps.table())) return
    this.#updateLinks()
    this.#measure()
    await this.#followOutdated()
    await this.#advance()
    await this.#save()
  }

  #updateLinks(): void {
    const table = this.#deps.table()
    const peers = peersOf(table)
    for (const [id, link] of this.#links) {
      if (peers.some(peer => peer.id === id)) continue
      link.stop()
      this.#links.delete(id)
    }
    const takesItems = table.status !== 'DELETING' && outdatedOf(table)?.kind !== 'too-old'
    for (const peer of peers) {
      const link = this.#links.get(peer.id) ?? new PeerLink(this.#deps, peer, this.progress.peers[peer.id])
      this.#links.set(peer.id, link)
      if (peer.status === 'CREATING') this.progress.creationError = undefined
      link.onRefused = ({ message }) => (this.progress.creationError = message)
      link.onActive = () => this.resume()
      link.share()
      // While the table is filled from one peer, the others would only send the same items.
      link.receiver.advance(takesItems && (!table.filling || peer.id === sourceOf(table)?.id))
    }
  }

  #measure(): void {
    const table = this.#deps.table()
    this.progress.peers = Object.fromEntries([...this.#links].map(([id, link]) => [id, link.progress()]))
    const times = [...this.#links.values()].map(({ receiver }) => receiver.caughtUpAt())
    if (times.every(time => time !== undefined))
      this.progress.synchronized = { at: Math.min(...times), members: Object.keys(table.group.members) }
    const confirmed = peersOf(table).map(({ id }) => this.#links.get(id)?.epochs.confirmed)
    this.#collector.observe(commonTime(table, [this.progress.synchronized, ...confirmed]))
  }

  /** Logs that the region went back in time, and lets it serve again when it has got its writes back. */
  async #followOutdated(): Promise<void> {
    const { table, change, clock, logger } = this.#deps
    const { kind, region: peer } = outdatedOf(table()) ?? {}
    const about = { table: this.progress.table, peer }
    if (kind !== this.#loggedOutdated) {
      if (kind) logger.error(about, 'this region runs from an older copy of a global table; see `tavola status`')
      else logger.info(about, 'the global table is served again')
      this.#loggedOutdated = kind
    }
    for (const [id, { receiver }] of this.#links) {
      const isRepaired = ({ group }: GlobalTable) => {
        const outdated = group.outdated?.[id]
        return outdated?.kind === 'behind' && receiver.hasCompleted(outdated.comparison)
      }
      if (!isRepaired(table())) continue
      await change(current =>
        isRepaired(current) ? { ...current, group: withOutdated(current.group, id, undefined) } : current,
      )
      this.progress.repairedAt = clock.now()
    }
  }

  #commonTime(table: GlobalTable): number | undefined {
    const reports = peersOf(table).map(({ id }) => this.#links.get(id)?.synchronized)
    return commonTime(table, [this.progress.synchronized, ...reports])
  }

  async #advance(): Promise<void> {
    const { clock, timing, call } = this.#deps
    const table = this.#deps.table()
    if (isLeaving(table)) this.#leavingSince ??= clock.now() + timing.busyMs
    else if (selfOf(table.group).status === 'DELETING' && table.status !== 'DELETING') {
      const check = (current: TableRecord) => {
        if (current.id !== table.id || current.status === 'DELETING' || current.deletionProtection)
          throw new Error('the table has changed')
      }
      return void (await call().database.tables.delete(table.name, check))
    }
    const next = (current: GlobalTable) =>
      advanceMembers(current, {
        hasCopied: id => this.#links.get(id)?.receiver.caughtUpAt() !== undefined,
        isDrained: id => this.#links.get(id)?.isDrained === true,
        isOverdue: id => (this.progress.peers[id]?.awayMs ?? 0) > timing.awayMs,
        mayLeave: (this.#commonTime(current) ?? 0) > (this.#leavingSince ?? Number.POSITIVE_INFINITY),
      })
    if (next(table) !== table) await this.#deps.change(next)
  }

  /** A setting that cannot be adopted is reported, and holds back neither the others nor the items. */
  async #adoptSettings(): Promise<void> {
    const { clock, timing, table, change, call } = this.#deps
    if (table().status === 'CREATING' || table().status === 'DELETING') return
    const isIdle = ({ status, globalIndexes }: GlobalTable) =>
      status === 'ACTIVE' && globalIndexes.every(index => index.status === 'ACTIVE')
    const settings = (current: GlobalTable) =>
      current.status === 'DELETING' ? current : withAdoptedSettings(withoutConflicts(current), call(), clock.now())
    const index = (current: GlobalTable) => {
      const next = isIdle(current) ? withNextIndexChange(withoutConflicts(current), call()) : current
      return next === current ? current : settings(next)
    }
    const steps = [settings, index].map(step => async () => step(table()) === table() || change(step))
    if (this.#scaled.table !== table() || clock.monotonic() - this.#scaled.at >= timing.exchangeMs)
      steps.push(async () => {
        await shareScaling(this.#deps, (this.progress.scaling ??= {}))
        this.#scaled = { table: table(), at: clock.monotonic() }
      })
    let refusal: DynamoError | undefined
    for (const step of steps)
      await step().catch(error => {
        if (!(error instanceof DynamoError)) throw error
        refusal ??= error
      })
    this.progress.settingsError = refusal?.message
    this.#logOverruled()
  }

  #logOverruled(): void {
    const changes = overruledChanges(this.#deps.table().group)
    for (const change of changes.filter(each => !this.#loggedOverruled.includes(each)))
      this.#deps.logger.warn(
        { table: this.progress.table, change },
        'a change of a global table has lost against a later one',
      )
    this.#loggedOverruled = changes
  }

  /** The write needs no guard: a record of an earlier controller only repeats work. */
  async #save(): Promise<void> {
    const { metadata, clock, timing, signal } = this.#deps
    const table = this.#deps.table()
    const text = JSON.stringify({ ...this.progress, synchronized: this.progress.synchronized?.members })
    const intervals = text === this.#saved.text ? UNCHANGED_EXCHANGES : 0.9
    const isDue = this.#isSomeoneLeaving(table) || clock.monotonic() - this.#saved.at >= intervals * timing.exchangeMs
    if (!isDue || signal.aborted) return
    const put = { key: progressKey(table.group.self), value: JSON.stringify(this.progress) }
    await metadata.commit({ guards: [], puts: [put] })
    this.#saved = { text, at: clock.monotonic() }
  }
}
