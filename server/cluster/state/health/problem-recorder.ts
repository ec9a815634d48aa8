/** Records the problems that a task of the controller has found. It writes nothing while there are none. */
import type { Clock } from '../../../base/clock.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { type ProcessProblem, recordProcessProblems } from './process-problems.ts'

/** The record ends soon after its controller. It is written again when half of this time has passed. */
const LIFETIME_MS = 60_000
/** The record must stay small. */
const MAX_PROBLEMS = 50

export type RecorderDeps = { metadata: Metadata; clock: Clock }

export class ProblemRecorder {
  readonly #deps: RecorderDeps
  readonly #name: string
  /**
   * What was last recorded, and when. The initial text matches no list, so the first call also removes the problems of
   * an earlier controller.
   */
  #recorded = { text: '', at: 0 }

  constructor(deps: RecorderDeps, name: string) {
    this.#deps = deps
    this.#name = name
  }

  /** Replaces the earlier problems. Errors: MetadataUnavailable. */
  async record(all: ProcessProblem[]): Promise<void> {
    const { metadata, clock } = this.#deps
    const problems = all.slice(0, MAX_PROBLEMS)
    const [text, at] = [JSON.stringify(problems), clock.monotonic()]
    if (text === this.#recorded.text && (problems.length === 0 || at - this.#recorded.at < LIFETIME_MS / 2)) return
    await recordProcessProblems(metadata, this.#name, problems, clock.now(), LIFETIME_MS)
    this.#recorded = { text, at }
  }
}
