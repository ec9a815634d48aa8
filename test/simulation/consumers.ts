/** Consumers that follow the table's streams during the faults. They lag, and change servers between rounds. */

import { DynamoError } from '../../server/data/model/errors.ts'
import { type Ask, StreamConsumer } from '../helpers/stream-consumer.ts'
import { isTrouble } from './clients.ts'
import { TABLE } from './requests.ts'
import type { World } from './world.ts'

export type ConsumerSetup = {
  /** The pause between rounds, and the number of records that a round reads from each shard. */
  pauseMs: number
  records: number
}

export class Consumers {
  /** The consumers by stream ARN. */
  readonly all = new Map<string, StreamConsumer>()
  readonly #world: World
  readonly #setup: ConsumerSetup
  #isStopped = false

  constructor(world: World, setup: ConsumerSetup) {
    this.#world = world
    this.#setup = setup
  }

  /** Resolves after `stop`. Broken rules and unexpected errors are reported as defects. */
  async run(): Promise<void> {
    const { time, options, defects } = this.#world
    const { pauseMs } = this.#setup
    for (let round = 0; !this.#isStopped; round++) {
      try {
        await this.#round((operation, input) => this.#world.ask(`s${round % options.servers}`, operation, input))
      } catch (error) {
        const isInternal = error instanceof DynamoError && error.code === 'InternalServerError'
        if (!isInternal && !isTrouble(error as Error)) return void defects.push(`a consumer failed: ${error}`)
      }
      await new Promise<void>(resolve => time.after(pauseMs, resolve))
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  async #round(ask: Ask): Promise<void> {
    const options = { pageSize: 2 }
    for (const { StreamArn } of (await ask('ListStreams', { TableName: TABLE })).Streams) {
      const consumer = this.all.get(StreamArn) ?? new StreamConsumer(StreamArn, options)
      this.all.set(StreamArn, consumer)
      // Shards that another server has listed are read first, because this one may not know them yet.
      await consumer.poll(ask, this.#setup.records)
      await consumer.discover(ask)
    }
  }
}
