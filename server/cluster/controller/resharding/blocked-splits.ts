/** Keeps the reasons why due splits cannot proceed, and records them for the status. */
import { ProblemRecorder, type RecorderDeps } from '../../state/health/problem-recorder.ts'
import type { ProcessProblem } from '../../state/health/process-problems.ts'

export type Obstacle = { why: string; doing: string; reason?: 'DiskAlmostFull' }

export class BlockedSplits {
  readonly #recorder: ProblemRecorder
  /** The problems by table ID, as of each table's last check. */
  readonly #problems = new Map<string, ProcessProblem>()

  constructor(deps: RecorderDeps) {
    this.#recorder = new ProblemRecorder(deps, 'splits')
  }

  /** `name` is the table's qualified name. */
  note(id: string, name: string, obstacle: Obstacle | undefined): void {
    if (!obstacle) return void this.#problems.delete(id)
    const { reason = 'SplitBlocked', why, doing } = obstacle
    const what = `a partition of ${name} is due for a split, but ${why}`
    this.#problems.set(id, { reason, level: 'note', what, doing, table: name })
  }

  /** Errors: MetadataUnavailable. */
  async record(tables: readonly { id: string }[]): Promise<void> {
    const live = new Set(this.#problems.size > 0 ? tables.map(({ id }) => id) : [])
    for (const id of this.#problems.keys()) if (!live.has(id)) this.#problems.delete(id)
    await this.#recorder.record([...this.#problems.values()])
  }
}
