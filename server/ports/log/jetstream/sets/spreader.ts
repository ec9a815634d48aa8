/**
 * Spreads the logs that this process leads over the sets of NATS servers, and notices when a set limits its writes. With
 * at most three servers, it sends nothing.
 *
 * The processes plan on their own. They rarely act on the same figures, because their rounds are not synchronized, and
 * each reports the result of its moves before it makes them.
 */
import { randomUUID } from 'node:crypto'
import { Periodic } from '../../../../base/async/periodic.ts'
import type { Clock } from '../../../../base/clock.ts'
import { eventLoopOf } from '../../../../base/load/event-loop-meter.ts'
import type { Logger } from '../../../../base/logger.ts'
import type { Distance } from '../../../../base/network/network-timeouts.ts'
import type { JetStreamLog } from '../partition.ts'
import { type Directory, OWN } from '../places/directory.ts'
import { homeOf, ONE_SET, SET_SIZE, tagsOfSet } from './layout.ts'
import { type Move, type PlacedLog, planMoves, type Round } from './log-load.ts'
import { REPORT_ROUNDS, type Report, Reports, ROUND_MS, reportSubject, sendReport } from './reports.ts'
import { createAnchors, fillAnchors, type NatsServers, type PlacerOptions, survey } from './stream-placer.ts'

export type SpreaderDeps = Distance &
  PlacerOptions & {
    nats: NatsServers
    directory: Pick<Directory, 'layout' | 'address'>
    logs: Map<string, Pick<JetStreamLog, 'load' | 'streamId' | 'isLed' | 'isMovable'>>
    moveToSet(log: string, set: number): Promise<boolean>
    clock: Clock
    logger?: Logger
    roundMs?: number
  }

/** Loads look uneven for a round or two after a partition has changed its leader. */
const UNEVEN_ROUNDS = 3
/** A set limits a process that has time to spare, if most appends are slow, and one is pending for most of the time. */
const LIMIT = { slowMs: 50, waitingShare: 0.8, busyShare: 0.8, rounds: 3 }
/** Anchors are tried in this many rounds after the number of servers has changed, and then only once in as many. */
const ANCHOR_ROUNDS = 12
/** Many streams are listed less often. */
const MS_PER_STREAM = 10

export class Spreader {
  /** The servers that limit the writes of this process. */
  bottleneck: string | undefined
  readonly #deps: SpreaderDeps
  readonly #id = randomUUID()
  readonly #reports: Reports
  readonly #tasks: Periodic[]
  readonly #busyShare: () => number | undefined
  /** The number of rounds in a row in which each set was slow. */
  #slowRounds = new Map<number, number>()
  #unevenRounds = 0
  /** The number of rounds for which this process has listened to the others. */
  #heardRounds = 0
  #roundAt: number
  #streamCount = 0
  #anchoring = { serverCount: 0, rounds: 0 }
  /** What this process has found as the placer. */
  #found: Pick<Report, 'layout' | 'servers'> = {}
  #servers = new Map<number, string[]>()
  #unlisten = () => {}

  constructor(deps: SpreaderDeps) {
    const { clock, logger, roundMs = ROUND_MS } = deps
    this.#deps = deps
    this.#reports = new Reports(clock, roundMs)
    this.#busyShare = eventLoopOf(clock).utilization()
    this.#roundAt = clock.monotonic()
    // Outages of NATS have their own reports.
    const note = (err: Error) => logger?.debug({ err }, 'the logs cannot be spread now')
    const placingMs = () => Math.max(roundMs, this.#streamCount * MS_PER_STREAM)
    this.#tasks = [
      new Periodic(clock, roundMs, () => this.#round(), note),
      new Periodic(clock, placingMs, () => this.#placeStreams(), note),
    ]
  }

  start(): void {
    for (const task of this.#tasks) task.start()
    const { nats, prefix, logger } = this.#deps
    this.#unlisten = nats.listen(reportSubject(prefix), data => {
      try {
        this.#reports.add(data)
      } catch (err) {
        logger?.warn({ err, subject: reportSubject(prefix) }, 'a message about the load of NATS cannot be read')
      }
    })
  }

  stop(): void {
    for (const task of this.#tasks) task.stop()
    this.#unlisten()
  }

  async #round(): Promise<void> {
    const { nats, directory, prefix } = this.#deps
    const others = this.#reports.current()
    const placer = this.#isPlacer(others) ? this.#found : others.find(({ layout }) => layout)
    const hasSets = nats.serverCount > SET_SIZE
    // While the role of the placer passes to another process, the last layout stays.
    directory.layout = hasSets ? (placer?.layout ?? directory.layout) : ONE_SET
    if (placer?.servers) this.#servers = new Map(placer.servers)
    const led = this.#measure()
    this.#heardRounds = hasSets ? this.#heardRounds + 1 : 0
    if (!hasSets) return

    const moves = this.#plan(led, others)
    const setOf = ({ name, set }: PlacedLog) => moves.find(move => move.name === name)?.to ?? set
    const loads = [...Map.groupBy(led, setOf)].map(([set, logs]): [number, number] => [set, Math.round(rateOf(logs))])
    sendReport(nats, prefix, { id: this.#id, loads, ...(this.#isPlacer(others) && this.#found) })
    for (const move of moves) await this.#move(move)
  }

  /** Ends the round of each log, judges the sets, and returns the logs whose rates are known. */
  #measure(): PlacedLog[] {
    const { logs, directory, prefix, clock, roundTripMs = 0 } = this.#deps
    const ms = clock.monotonic() - this.#roundAt
    this.#roundAt += ms
    const led: PlacedLog[] = []
    const rounds: (Round & { set: number })[] = []
    for (const [name, { load, streamId, isLed }] of logs) {
      load.slowAfterMs = LIMIT.slowMs + 2 * roundTripMs
      const round = load.endRound(ms, isLed)
      if (!isLed) continue
      const set = homeOf(directory.address(streamId, name), prefix, directory.layout.sets)
      rounds.push({ ...round, set })
      if (load.rate !== undefined) led.push({ name, set, rate: load.rate })
    }
    const hasTime = (this.#busyShare() ?? 0) < LIMIT.busyShare
    const slow = [...Map.groupBy(rounds, ({ set }) => set)].filter(([, ofSet]) => hasTime && isSlow(ofSet, ms))
    this.#slowRounds = new Map(slow.map(([set]) => [set, (this.#slowRounds.get(set) ?? 0) + 1]))
    const limiting = [...this.#slowRounds].flatMap(([set, rounds]) => (rounds >= LIMIT.rounds ? set : []))
    this.bottleneck = limiting.length === 0 ? undefined : this.#describe(limiting)
    return led
  }

  #describe(sets: number[]): string {
    if (sets.length >= this.#deps.directory.layout.sets.length) return 'all its servers'
    const names = sets.sort((a, b) => a - b).map(set => this.#servers.get(set)?.join(', ') ?? 'the first three servers')
    return names.join(' and ')
  }

  #plan(led: PlacedLog[], others: Report[]): Move[] {
    const { logs, directory } = this.#deps
    const loads = new Map(directory.layout.open.map(set => [set, rateOf(led.filter(log => log.set === set))]))
    for (const [set, rate] of others.flatMap(({ loads }) => loads))
      if (loads.has(set)) loads.set(set, loads.get(set)! + rate)
    const isMovable = ({ name }: PlacedLog) => logs.get(name)!.isMovable && logs.get(name)!.streamId !== OWN
    const moves = planMoves(loads, led.filter(isMovable))
    this.#unevenRounds = moves.length > 0 ? this.#unevenRounds + 1 : 0
    return this.#unevenRounds >= UNEVEN_ROUNDS ? moves : []
  }

  async #move({ name: partition, to: set, rate }: Move): Promise<void> {
    const { moveToSet, logger } = this.#deps
    try {
      if (await moveToSet(partition, set))
        logger?.info({ partition, set, bytesPerSecond: Math.round(rate) }, 'a log was moved to other NATS servers')
    } catch (err) {
      logger?.warn({ err, partition, set }, 'a log was not moved to other NATS servers; it will be tried again')
    }
  }

  /** A process first listens for a while, because another may be the placer or be removing servers. */
  #isPlacer(others: Report[]): boolean {
    return this.#heardRounds >= REPORT_ROUNDS - 1 && others.every(({ id }) => id > this.#id)
  }

  /** The count is too high if servers have no tags, or several addresses each. NATS then refuses every attempt. */
  #areAnchorsDue(): boolean {
    const { serverCount } = this.#deps.nats
    if (serverCount !== this.#anchoring.serverCount) this.#anchoring = { serverCount, rounds: 0 }
    const rounds = this.#anchoring.rounds++
    return rounds < ANCHOR_ROUNDS || rounds % ANCHOR_ROUNDS === 0
  }

  async #placeStreams(): Promise<void> {
    const { nats, prefix, logger } = this.#deps
    const isPlacer = () => this.#isPlacer(this.#reports.current())
    const listed = isPlacer() ? await nats.list() : undefined
    if (!listed || !isPlacer()) {
      this.#found = {}
      return
    }
    const { layout, servers, moves, tooLarge } = survey(listed, [], this.#deps)
    this.#found = { layout, servers: [...servers] }
    this.#streamCount = listed.streams.length
    if (this.#areAnchorsDue())
      for (const err of await createAnchors(nats, layout, prefix))
        logger?.debug({ err }, 'a set of NATS servers is incomplete')
    await fillAnchors(nats, listed, prefix)
    if (tooLarge.length > 0) logger?.debug({ streams: tooLarge }, 'streams stay where they are for lack of space')
    for (const { stream, to: set } of moves)
      await nats.place(stream, tagsOfSet(set)).then(
        () => logger?.info({ stream, set }, 'a stream is being moved to other NATS servers'),
        err => logger?.warn({ err, stream, set }, 'NATS has not moved a stream; it will be tried again'),
      )
  }
}

function isSlow(rounds: Round[], ms: number): boolean {
  const sumOf = (count: keyof Round) => rounds.reduce((sum, round) => sum + round[count], 0)
  return sumOf('slow') > sumOf('appends') / 2 && sumOf('slowMs') >= LIMIT.waitingShare * ms
}

function rateOf(logs: PlacedLog[]): number {
  return logs.reduce((sum, { rate }) => sum + rate, 0)
}
