/**
 * The compactions that Tavola starts in one database, in addition to RocksDB's own, and the work on its dead rows. A
 * process runs one of these at a time.
 */
import { stalledError } from '../../failure.ts'
import { type Counted, type Discarded, type Key, SPAN_COMPACTION_BYTES, type Span } from '../engine.ts'
import type { Target } from './compaction-methods.ts'
import type { Handle } from './handle.ts'
import type { Ranges } from './ranges.ts'
import { SLOW_FROM_BYTES } from './slow-spans.ts'
import type { Threads } from './threads.ts'

const MIB = 1024 * 1024
/**
 * A span must have wasted this much, for each MiB that its compaction may rewrite. Even without any reads, a delete
 * therefore pays for about 512 bytes of that.
 */
const WASTED_MS_PER_MIB = 0.5
const LEAST_WASTED_MS = 10
/** A span that wastes less than this when it is measured was slow for another reason, or has been compacted. */
const SLOW_SPAN_MS = 1
/** Slow spans are ignored for this long after such a false alarm, which has cost the start of a thread. */
const FALSE_ALARM_MS = 60_000

export type CompactionDeps = {
  path: string
  threads: Threads
  ranges: Ranges
  files: { readonly bytes: number; readonly handle: Handle | undefined }
  /** Runs `work` with the handle for writes. */
  writing<T>(work: (handle: Handle) => Promise<T>): Promise<T>
}

export class Compactions {
  readonly #deps: CompactionDeps
  #ignoresUntil = 0

  constructor(deps: CompactionDeps) {
    this.#deps = deps
  }

  get hasSlowSpan(): boolean {
    const { ranges, files } = this.#deps
    const { worst } = ranges.slowSpans
    if (!worst || !files.handle || files.bytes < SLOW_FROM_BYTES) return false
    const rewrittenMib = Math.min(files.bytes, SPAN_COMPACTION_BYTES) / MIB
    const isWorthwhile = worst.wastedMs >= Math.max(LEAST_WASTED_MS, rewrittenMib * WASTED_MS_PER_MIB)
    return isWorthwhile && performance.now() >= this.#ignoresUntil
  }

  whole(isThorough: boolean): Promise<void> {
    const { threads, ranges, writing } = this.#deps
    const method = isThorough ? 'compactThoroughly' : 'compactInRounds'
    return threads.inCompactionTurn(async () => {
      await writing(handle => this.#on(handle, target => threads.compactions.call(method, target)))
      ranges.slowSpans.forget()
    })
  }

  /** Returns whether the worst span was still slow, and has been compacted. */
  slowSpan(): Promise<boolean> {
    const { threads, ranges, files, writing } = this.#deps
    const { compactions } = threads
    return threads.inCompactionTurn(async () => {
      const [{ handle }, { worst }] = [files, ranges.slowSpans]
      if (!handle || !worst) return false
      const span = { from: worst.from, to: worst.to }
      const ms = await handle.keepFor(this.#on(handle, target => compactions.call('measure', target, span)))
      const isSlow = ms >= SLOW_SPAN_MS
      const slowMs = files.bytes <= SPAN_COMPACTION_BYTES ? SLOW_SPAN_MS : undefined
      const compact = (target: Target) => compactions.call('compactSpan', target, span, slowMs)
      if (isSlow) await writing(handle => this.#on(handle, compact))
      else this.#ignoresUntil = performance.now() + FALSE_ALARM_MS
      ranges.slowSpans.settled(worst)
      ranges.gaps.compacted(span)
      return isSlow
    })
  }

  count(span: Span, limit: number): Promise<Counted> {
    return this.#writingInTurn(target => this.#deps.threads.compactions.call('count', target, span, limit))
  }

  discard(span: Discarded, limit: number): Promise<Key> {
    return this.#writingInTurn(target => this.#deps.threads.compactions.call('discard', target, span, limit))
  }

  span(span: Span): Promise<void> {
    return this.#writingInTurn(target => this.#deps.threads.compactions.call('compactSpan', target, span))
  }

  #writingInTurn<T>(call: (target: Target) => Promise<T>): Promise<T> {
    const { threads, writing } = this.#deps
    return threads.inCompactionTurn(() => writing(handle => this.#on(handle, call)))
  }

  #on<T>({ opening, isClosing }: Handle, call: (target: Target) => Promise<T>): Promise<T> {
    return call({ opening, isCancelled: isClosing }).catch(error => {
      throw Atomics.load(isClosing, 0) ? stalledError(`${this.#deps.path} was closed during its compaction`) : error
    })
  }
}
