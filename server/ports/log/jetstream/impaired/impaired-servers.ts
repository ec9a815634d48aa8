/** Keeps the leaders of the logs' streams away from NATS servers that run, but are slow or separated from others. */
import type { Directory } from '../places/directory.ts'
import { LeaderMover } from './leader-mover.ts'
import { networkMs, SLOW_MS } from './probe.ts'
import { type RoutedNats, RouteWatch } from './route-watch.ts'
import { SlowServerWatch, type WatchDeps } from './slow-server-watch.ts'

export type ImpairedDeps = Omit<WatchDeps, 'probed' | 'onMarked'> & {
  nats: RoutedNats
  directory: Pick<Directory, 'idleAddresses'>
  /** Returns the streams of the logs that are open in this process. */
  streams(): string[]
}

export class ImpairedServers {
  readonly #slowMs: number
  readonly #mover: LeaderMover
  readonly #speeds: SlowServerWatch
  readonly #routes: RouteWatch

  constructor(deps: ImpairedDeps) {
    const probed = () => deps.directory.idleAddresses()
    const checkAll = () => this.#mover.check([...deps.streams(), ...probed().map(({ stream }) => stream)])
    this.#slowMs = SLOW_MS + networkMs(deps)
    this.#mover = new LeaderMover({ ...deps, avoided: () => this.avoided })
    this.#speeds = new SlowServerWatch({ ...deps, probed, onMarked: checkAll })
    this.#routes = new RouteWatch({ ...deps, onAvoided: checkAll })
  }

  get slow(): string[] {
    return this.#speeds.marked
  }

  get separated(): string[] {
    return this.#routes.avoided
  }

  /** The servers that should lead no stream. */
  get avoided(): string[] {
    return [...this.slow, ...this.separated]
  }

  start(): void {
    this.#speeds.start()
    this.#routes.start()
  }

  stop(): void {
    this.#speeds.stop()
    this.#routes.stop()
    this.#mover.stop()
  }

  /** Takes note of an attempt to append. */
  noteAppend(stream: string, ms: number, isAnswered: boolean): void {
    this.#routes.noteAppend(stream, isAnswered)
    if (ms >= this.#slowMs) this.#speeds.suspect()
    // An election may have put the leader back.
    if (ms >= this.#slowMs || !isAnswered) this.#mover.check([stream])
  }
}
