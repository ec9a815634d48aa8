/** Writes new items through every site to every partition, and remembers which writes were acknowledged and when. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Item } from '../../../server/data/model/item.ts'
import { type Api, ApiError, apiOf, CutOff, createTable } from '../crash/api.ts'
import { CREATE, keyOf, PARTITIONS, partitionOf } from '../faults/table.ts'

export const WRITTEN = 'Written'
const PACE_MS = 50
const VALUE_BYTES = 1000

type Acknowledgement = { site: number; partition: number; sent: number; answered: number }

export class Writers {
  readonly #apis: Api[]
  /** Whether each write was acknowledged, by key. */
  readonly #sent = new Map<string, boolean>()
  readonly #acknowledgements: Acknowledgement[] = []
  readonly #failures: { site: number; at: number }[] = []
  #keys = 0
  #running: Promise<void>[] = []
  #isGoing = false

  /** There is one endpoint for each site. */
  constructor(endpoints: string[]) {
    this.#apis = endpoints.map(endpoint => apiOf(endpoint))
  }

  async createTable(): Promise<void> {
    const { KeySchema, BillingMode } = CREATE
    const AttributeDefinitions = CREATE.AttributeDefinitions!.slice(0, 2)
    await createTable(this.#apis[0]!, { TableName: WRITTEN, KeySchema, AttributeDefinitions, BillingMode })
  }

  /** Starts one writer for each site and partition. */
  start(): void {
    this.#isGoing = true
    const work = async (site: number, partition: number) => {
      for (; this.#isGoing; await sleep(PACE_MS)) await this.write(site, partition)
    }
    this.#running = this.#apis.flatMap((_, site) => Array.from({ length: PARTITIONS }, (_, i) => work(site, i)))
  }

  async stop(): Promise<void> {
    this.#isGoing = false
    await Promise.all(this.#running)
  }

  /** Writes one item, without retries. */
  async write(site: number, partition: number): Promise<void> {
    let key: string
    do key = `item ${this.#keys++}`
    while (partitionOf(key) !== partition)
    this.#sent.set(key, false)
    const sent = performance.now()
    try {
      await this.#apis[site]!('PutItem', { TableName: WRITTEN, Item: { ...keyOf(key), value: { S: contentOf(key) } } })
      this.#sent.set(key, true)
      this.#acknowledgements.push({ site, partition, sent, answered: performance.now() })
    } catch (error) {
      if (!(error instanceof CutOff || error instanceof ApiError)) throw error
      this.#failures.push({ site, at: performance.now() })
    }
  }

  /** Returns the sorted latencies of the site's writes since a time. */
  latencies(site: number, since: number): number[] {
    const own = this.#acknowledgements.filter(each => each.site === site && each.sent >= since)
    return own.map(({ sent, answered }) => answered - sent).sort((a, b) => a - b)
  }

  /** Returns the longest time between `since` and now in which some partition acknowledged nothing to one of the sites. */
  stallMs(sites: number[], since: number): number {
    const now = performance.now()
    const writers = sites.flatMap(site => Array.from({ length: PARTITIONS }, (_, partition) => ({ site, partition })))
    const gaps = writers.flatMap(({ site, partition }) => {
      const own = this.#acknowledgements.filter(each => each.site === site && each.partition === partition)
      const times = [since, ...own.map(({ answered }) => answered).filter(time => time > since), now]
      return times.slice(1).map((time, i) => time - times[i]!)
    })
    return Math.max(...gaps)
  }

  failed(sites: number[], since: number): number {
    return this.#failures.filter(({ site, at }) => sites.includes(site) && at >= since).length
  }

  /** Compares the table with all writes so far, and returns the number of acknowledged ones. It throws at a difference. */
  async verify(): Promise<number> {
    const found = new Map<string, string | undefined>()
    let start: Item | undefined
    do {
      const request = { TableName: WRITTEN, ConsistentRead: true, ExclusiveStartKey: start }
      const page = (await this.#apis[0]!('Scan', request)) as unknown as { Items: Item[]; LastEvaluatedKey?: Item }
      for (const { pk, value } of page.Items) found.set(pk!.S!, value?.S)
      start = page.LastEvaluatedKey
    } while (start)
    const lost = [...this.#sent].filter(([key, isAcknowledged]) => isAcknowledged && !found.has(key))
    if (lost.length > 0) throw new Error(`${lost.length} acknowledged writes are lost, such as ${lost[0]![0]}`)
    for (const [key, value] of found)
      if (!this.#sent.has(key) || value !== contentOf(key)) throw new Error(`${key} was never written like this`)
    return this.#acknowledgements.length
  }
}

function contentOf(key: string): string {
  return ''.padEnd(VALUE_BYTES, key)
}
