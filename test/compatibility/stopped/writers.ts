/** Clients that put new items, alone and in transactions, until the cluster is killed. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DynamoDB } from '@aws-sdk/client-dynamodb'
import type { ExecutionContext } from 'ava'
import { clientOf } from '../../helpers/clients.ts'
import { type Contents, contentsOf, type Item, itemsOf } from './tables.ts'

type Write = { items: Item[]; isAcknowledged: boolean }

/** Each client writes this many items at a time. */
const SIZES = [1, 1, 1, 3]
const PAUSE_MS = 100

export class Writers {
  readonly #writes: Write[] = []
  #isStopped = false

  constructor(t: ExecutionContext, endpoints: string[], table: string) {
    t.teardown(() => this.stop())
    for (const [i, size] of SIZES.entries()) void this.#run(clientOf(endpoints[i % endpoints.length]!), table, size)
  }

  get acknowledged(): number {
    return this.#writes.filter(({ isAcknowledged }) => isAcknowledged).length
  }

  /** Sends no more requests. Those in progress can still be acknowledged. */
  stop(): void {
    this.#isStopped = true
  }

  /** Returns the items that must be in the table: those of each write that is acknowledged, or that `found` has a part of. */
  expected(found: Contents): Contents {
    const isApplied = ({ items, isAcknowledged }: Write) => isAcknowledged || items.some(({ pk }) => pk!.S! in found)
    return contentsOf(this.#writes.filter(isApplied).flatMap(({ items }) => items))
  }

  async #run(db: DynamoDB, TableName: string, size: number): Promise<void> {
    while (!this.#isStopped) {
      const write = { items: itemsOf(`write-${this.#writes.length}`, size), isAcknowledged: false }
      this.#writes.push(write)
      const puts = write.items.map(Item => ({ Put: { TableName, Item } }))
      const sent = size === 1 ? db.putItem(puts[0]!.Put) : db.transactWriteItems({ TransactItems: puts })
      write.isAcknowledged = await sent.then(
        () => true,
        () => false,
      )
      await sleep(PAUSE_MS)
    }
  }
}
