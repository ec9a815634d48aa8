/** Collects digests of the same rows at the same log position from all replicas of a partition. */

import { withTimeout } from '../../../base/async/timeout.ts'
import type { Clock } from '../../../base/clock.ts'
import type { NodeClient } from '../../../engine/replica/node-client.ts'
import type { DigestAnswer, DigestQuestion } from '../../../engine/replica/storage/digest.ts'
import type { Position } from '../../../ports/log/log.ts'

/** This is longer than a replica waits for the position. */
const ANSWER_MS = 3000
/** A node that is unreachable or does not know the call is skipped for this long. */
const SKIP_MS = 5000
/** The number of attempts to find a position at which all replicas can answer. */
const ATTEMPTS = 8
/** The chosen position is at most this far ahead of the applied one. */
const MAX_AHEAD = 10_000
/** A quarter of this doubles the CPU per byte. A page is hashed in one turn, so larger ones delay requests more. */
const PAGE_BYTES = 256 * 1024

export type Rows = Extract<DigestAnswer, { kind: 'rows' }>

export type ComparisonResult = {
  position: Position
  /** The digests by node, without the replicas that were unreachable or missed the position. */
  rows: Map<string, Rows>
}

export type ComparisonDeps = {
  node: string
  nodeClient: NodeClient
  clock: Clock
  /** Returns the digest of this node's replica. */
  digest(partition: string, question: DigestQuestion): Promise<DigestAnswer>
}

export class ReplicaComparison {
  readonly #deps: ComparisonDeps
  /** Under load a future position is chosen, because the others pass the current one before the call arrives. */
  #ahead = 0
  /** The monotonic time until which each node is skipped. */
  readonly #skippedUntil = new Map<string, number>()

  constructor(deps: ComparisonDeps) {
    this.#deps = deps
  }

  /** `applied` returns this replica's position. Errors: those of this node's replica. */
  async compare(
    partition: string,
    replicas: string[],
    applied: () => Position,
    page: Pick<DigestQuestion, 'from' | 'asStored'>,
  ): Promise<ComparisonResult> {
    for (let attempt = 1; ; attempt++) {
      const position = applied() + this.#ahead
      const question = { position, maxBytes: PAGE_BYTES, ...page }
      const answers = await this.#ask(partition, replicas, question)
      const rows = new Map<string, Rows>()
      for (const [node, answer] of answers) if (answer.kind === 'rows') rows.set(node, answer)
      if (rows.size === answers.size || attempt === ATTEMPTS) return { position, rows }
      this.#adapt(position, [...answers.values()])
    }
  }

  /** Adjusts the lead, so that the next position comes soon but no replica has passed it. */
  #adapt(position: Position, answers: DigestAnswer[]): void {
    const passed = answers.flatMap(answer => (answer.kind === 'passed' ? [answer.applied - position] : []))
    if (passed.length === 0) this.#ahead = 0
    else this.#ahead = Math.min(MAX_AHEAD, 2 * (this.#ahead + Math.max(...passed)))
  }

  async #ask(partition: string, replicas: string[], question: DigestQuestion): Promise<Map<string, DigestAnswer>> {
    const { node: own, nodeClient, clock, digest } = this.#deps
    const answers = new Map<string, DigestAnswer>()
    const now = clock.monotonic()
    const near = replicas.filter(node => (this.#skippedUntil.get(node) ?? 0) <= now)
    const asked = near.map(async node => {
      const answer = node === own ? digest(partition, question) : nodeClient.digest(node, partition, question)
      // Unreachable nodes are left out.
      const heard = await withTimeout(clock, ANSWER_MS, answer).catch(error => {
        if (node === own) throw error
        this.#skippedUntil.set(node, now + SKIP_MS)
      })
      if (heard) answers.set(node, heard)
    })
    await Promise.all(asked)
    return answers
  }
}
