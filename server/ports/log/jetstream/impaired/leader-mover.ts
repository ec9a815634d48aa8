/** Asks the leaders of streams to step down from the servers that are avoided. */
import { crc32 } from 'node:zlib'
import type { ClusterInfo } from '@nats-io/jetstream'
import { forEachAtOnce } from '../../../../base/async/concurrency.ts'
import { Periodic } from '../../../../base/async/periodic.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { Logger } from '../../../../base/logger.ts'
import { isFit, type StreamLeadership } from '../leader-pull.ts'

export type Leaderships = { leadership(stream: string): Pick<StreamLeadership, 'members' | 'stepDown'> }

export type MoverDeps = { nats: Leaderships; avoided(): string[]; clock: Clock; logger?: Logger }

const RETRY_MS = 500
/**
 * This many attempts take longer than an election. A stream that still fails is checked again after its next slow
 * append.
 */
const ATTEMPTS = 30
const STREAMS_AT_ONCE = 16

export class LeaderMover {
  readonly #deps: MoverDeps
  readonly #rounds: Periodic
  /** The streams whose leaders may be on an avoided server, and the attempts that are left for each. */
  readonly #doubted = new Map<string, number>()
  #isStopped = false

  constructor(deps: MoverDeps) {
    this.#deps = deps
    this.#rounds = new Periodic(deps.clock, RETRY_MS, () => this.#round())
  }

  /** Moves the leaders of these streams, if they are on an avoided server. */
  check(streams: string[]): void {
    if (this.#isStopped || this.#deps.avoided().length === 0) return
    for (const stream of streams) this.#doubted.set(stream, ATTEMPTS)
    if (this.#rounds.isStarted) return
    this.#rounds.start()
    this.#rounds.runAfter(0)
  }

  stop(): void {
    this.#isStopped = true
    this.#rounds.stop()
  }

  async #round(): Promise<void> {
    const { avoided, logger } = this.#deps
    if (avoided().length === 0) this.#doubted.clear()
    await forEachAtOnce([...this.#doubted], STREAMS_AT_ONCE, async ([stream, attempts]) => {
      const isDone = await this.#move(stream).catch(err => logger?.debug({ err, stream }, 'cannot move a leader'))
      if (isDone || attempts === 1) this.#doubted.delete(stream)
      else this.#doubted.set(stream, attempts - 1)
    })
    if (this.#doubted.size === 0) this.#rounds.stop()
  }

  /** Returns true if the stream was found to be led by a server that is not avoided. */
  async #move(stream: string): Promise<boolean> {
    const { nats, avoided, logger } = this.#deps
    const leadership = nats.leadership(stream)
    const members = await leadership.members()
    if (!members?.leader) return false
    if (!avoided().includes(members.leader)) return true
    const preferred = successorOf(stream, members, avoided())
    if (preferred !== undefined && (await leadership.stepDown({ preferred })))
      logger?.info({ stream, from: members.leader, to: preferred }, "a stream's leader has left an impaired server")
    return false
  }
}

/**
 * Chooses a stream's next leader. All processes choose the same server, and NATS refuses to move a leader that is
 * already there, so concurrent requests move it once.
 */
export function successorOf(stream: string, members: ClusterInfo, avoided: string[] = []): string | undefined {
  const names = (members.replicas ?? []).map(({ name }) => name)
  const fit = names.filter(name => isFit(name, members) && !avoided.includes(name)).sort()
  return fit[crc32(stream) % fit.length]
}
