/** Watches the idle partitions of all tables of a peer region with one long poll, so that they need no pulls. */

import type { Signal } from '../../../base/async/signal.ts'
import { type Clock, sleep } from '../../../base/clock.ts'
import { MAX_WATCHED } from '../messages.ts'
import { callRegion, type PeerClientDeps, type Request } from '../peer-client.ts'
import type { Timing } from '../timing.ts'

type IdleWatchDeps = PeerClientDeps & { clock: Clock; timing: Timing }

export type Watched = {
  partition: Request<'Watch'>['partitions'][number]
  signal: Signal
  /** The partition had no new entry at this wall time. */
  unchangedAt(time: number): void
}

/** The partitions of one call, with the functions that end their waits. */
type Group = Map<Watched, () => void>

export class IdleWatch {
  readonly #deps: IdleWatchDeps
  readonly #groups = new Set<{ region: string; group: Group }>()

  constructor(deps: IdleWatchDeps) {
    this.#deps = deps
  }

  /**
   * Resolves when the partition may have changed, when the region fails to answer, or soon after an abort. The watch
   * begins with the next call, which can be `waitMs` later.
   */
  changed(region: string, watched: Watched): Promise<void> {
    return new Promise(resolve => {
      const found = [...this.#groups].find(each => each.region === region && each.group.size < MAX_WATCHED)
      if (found) found.group.set(watched, resolve)
      else void this.#watch(region, new Map([[watched, resolve]]))
    })
  }

  async #watch(region: string, group: Group): Promise<void> {
    const { clock, timing } = this.#deps
    const entry = { region, group }
    this.#groups.add(entry)
    while (group.size > 0) {
      const all = [...group.keys()]
      const asked = all.filter(({ signal }) => !signal.aborted)
      const unchanged = new Set(asked.length > 0 ? await this.#call(region, asked).catch(() => []) : [])
      for (const watched of all) {
        if (unchanged.has(watched)) continue
        group.get(watched)!()
        group.delete(watched)
      }
      if (group.size > 0) await sleep(clock, timing.pullMs)
    }
    this.#groups.delete(entry)
  }

  /** Returns the partitions that are unchanged. After an error they are pulled again, and the pulls report its cause. */
  async #call(region: string, asked: Watched[]): Promise<Watched[]> {
    const { clock, timing } = this.#deps
    const sentAt = clock.now()
    const start = clock.monotonic()
    const request = { partitions: asked.map(({ partition }) => partition), waitMs: timing.waitMs }
    const answer = await callRegion(this.#deps, region, 'Watch', request, timing.timeoutMs)
    const changed = new Set(answer.changed)
    const unchanged = asked.filter((_, index) => !changed.has(index))
    const time = sentAt + Math.min(answer.waitedMs, clock.monotonic() - start)
    for (const watched of unchanged) watched.unchangedAt(time)
    return unchanged
  }
}
