/** Reports the operations that make no progress. ../../controller/README.md lists the phases of all long operations. */
import { ProblemRecorder, type RecorderDeps } from './problem-recorder.ts'
import type { ProcessProblem } from './process-problems.ts'

/** By default, an operation counts as stalled after this time without progress. */
export const STALL_MS = 5 * 60_000

export type Wait = {
  /** The name identifies the operation, such as "the merge of partitions of orders". */
  operation: string
  table?: string
  /** Any change of this value counts as progress. */
  progress: string | number
  cause: string
  limitMs?: number
  /** Whether requests fail while the operation waits. */
  isOutage?: boolean
}

export class Stalls {
  readonly #deps: RecorderDeps
  readonly #recorder: ProblemRecorder
  /**
   * The last progress of each operation, and the monotonic time at which it changed. A new controller starts these
   * times again.
   */
  #known = new Map<string, { progress: Wait['progress']; since: number }>()

  constructor(deps: RecorderDeps, name: string) {
    this.#deps = deps
    this.#recorder = new ProblemRecorder(deps, name)
  }

  /** `waits` are all operations that are unfinished now. Errors: MetadataUnavailable. */
  observe(waits: Wait[]): Promise<void> {
    const now = this.#deps.clock.monotonic()
    const before = this.#known
    this.#known = new Map()
    const stalled: Wait[] = []
    for (const wait of waits) {
      const { operation, progress, limitMs = STALL_MS, isOutage } = wait
      const known = before.get(operation)
      const since = known?.progress === progress ? known.since : now
      this.#known.set(operation, { progress, since })
      // Only the first problems are recorded, so outages come first.
      if (now - since >= limitMs) stalled[isOutage ? 'unshift' : 'push'](wait)
    }
    return this.#recorder.record(stalled.map(stallProblem))
  }
}

export function stallProblem({ operation, table, cause, isOutage }: Omit<Wait, 'progress'>): ProcessProblem {
  return {
    reason: isOutage ? 'PartitionSealed' : 'OperationStalled',
    level: isOutage ? 'down' : 'risk',
    ...(table !== undefined && { table }),
    what: `${operation} makes no progress: ${cause}`,
    doing: 'it continues by itself when the cause has ended; resolve the other problems first, and then read the logs',
  }
}
