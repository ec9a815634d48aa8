/** Keeps the reasons why due splits cannot proceed, and records them for the status. */
import type { Clock } from '../../../base/clock.ts'
import type { Metadata } from '../../../ports/metadata/metadata.ts'
import { type ProcessProblem, recordProcessProblems } from '../../state/process-problems.ts'

export type Obstacle = { why: string; doing: string; reason?: 'DiskAlmostFull' }

const NAME = 'splits'
/** The record ends soon after its controller. It is written again when half of this time has passed. */
const LIFETIME_MS = 60_000
/** The record must stay small. */
const MAX_PROBLEMS = 50

export class BlockedSplits {
  readonly #deps: { metadata: Metadata; clock: Clock }
  /** The problems by table ID, as of each table's last check. */
  readonly #problems = new Map<string, ProcessProblem>()
  #recorded = { text: '[]', at: 0 }

  constructor(deps: { metadata: Metadata; clock: Clock }) {
    this.#deps = deps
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
    const { metadata, clock } = this.#deps
    const live = new Set(this.#problems.size > 0 ? tables.map(({ id }) => id) : [])
    for (const id of this.#problems.keys()) if (!live.has(id)) this.#problems.delete(id)
    const problems = [...this.#problems.values()].slice(0, MAX_PROBLEMS)
    const [text, at] = [JSON.stringify(problems), clock.monotonic()]
    if (text === this.#recorded.text && (problems.length === 0 || at - this.#recorded.at < LIFETIME_MS / 2)) return
    await recordProcessProblems(metadata, NAME, problems, clock.now(), LIFETIME_MS)
    this.#recorded = { text, at }
  }
}
