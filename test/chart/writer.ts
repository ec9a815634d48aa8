/** Writes items during a disruption, and verifies afterwards that all acknowledged ones exist. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type DynamoDB, paginateScan } from '@aws-sdk/client-dynamodb'
import { waitFor } from '../../scripts/harness/wait.ts'

const PAUSE_MS = 200

/** `failures` remain after the retries of the SDK. `lost` covers all writes so far. */
export type Outcome = { failures: string[]; lost: string[]; writes: number; slowestMs: number }

export class Writer {
  db: DynamoDB
  readonly #table: string
  readonly #acknowledged: string[] = []

  constructor(db: DynamoDB, table: string) {
    this.db = db
    this.#table = table
  }

  async during(disruption: () => Promise<unknown>): Promise<Outcome> {
    const outcome: Outcome = { failures: [], lost: [], writes: 0, slowestMs: 0 }
    const stop = new AbortController()
    const writing = this.#write(outcome, stop.signal)
    try {
      await disruption()
      await this.progress()
    } finally {
      stop.abort()
      await writing
    }
    return { ...outcome, lost: await this.lost() }
  }

  /** Waits for several more acknowledged writes. */
  async progress(): Promise<void> {
    const goal = this.#acknowledged.length + 5
    await waitFor('writes succeed', () => this.#acknowledged.length >= goal)
  }

  async lost(): Promise<string[]> {
    const missing = new Set(this.#acknowledged)
    for await (const { Items = [] } of paginateScan(
      { client: this.db },
      { TableName: this.#table, ConsistentRead: true },
    ))
      for (const { id } of Items) missing.delete(id!.S!)
    return [...missing]
  }

  async #write(outcome: Outcome, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const [id, start] = [`item-${this.#acknowledged.length}`, performance.now()]
      try {
        await this.db.putItem({ TableName: this.#table, Item: { id: { S: id } } })
        this.#acknowledged.push(id)
        outcome.writes++
      } catch (error) {
        outcome.failures.push(String(error))
      }
      outcome.slowestMs = Math.max(outcome.slowestMs, Math.round(performance.now() - start))
      await sleep(PAUSE_MS)
    }
  }
}
