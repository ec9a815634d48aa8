/** Adds a batch's append and apply spans to each traced write in it. */
import type { Span } from '../../../base/tracer.ts'
import type { Position } from '../../../ports/log/log.ts'
import { sequenceOf } from '../../store/changes.ts'
import type { TraceParents } from './trace-parents.ts'

export class BatchTrace {
  readonly #origins: TraceParents
  readonly #writes: Span[] = []
  /** The effect number and span of each write that produces a stream record. */
  readonly #recorded: [effect: number, write: Span][] = []
  /** The spans of the current stage. */
  #stage: Span[] = []

  constructor(origins: TraceParents) {
    this.#origins = origins
  }

  /** `recorded` is the write's effect number if it produces a stream record. */
  join(write: Span, recorded: number | undefined): void {
    this.#writes.push(write)
    if (recorded !== undefined) this.#recorded.push([recorded, write])
  }

  proposed(position: Position): void {
    for (const [effect, write] of this.#recorded) this.#origins.add(sequenceOf(position, effect), write.parent())
    this.#begin('append')
  }

  durable(): void {
    this.#endStage()
    this.#begin('apply')
  }

  /** Ends the spans when the entry is applied or has failed. */
  settled(error?: Error): void {
    this.#endStage(error)
  }

  #begin(name: string): void {
    this.#stage = this.#writes.map(write => write.child(name))
  }

  #endStage(error?: Error): void {
    for (const span of this.#stage.splice(0)) span.end(error)
  }
}
