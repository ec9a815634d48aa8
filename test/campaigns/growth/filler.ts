/** Fills a table, and scans it while its partitions are split and merged. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AttributeValue, DynamoDB, QueryCommandInput } from '@aws-sdk/client-dynamodb'
import { waitForSuccess } from '../../../scripts/harness/wait.ts'
import { TABLE } from '../crash/api.ts'
import { INDEX, keyOf } from '../faults/table.ts'

const PREFIX = 'filler'
const CATEGORIES = 5
const TEXT = 'x'.repeat(900)
/** The number of concurrent writers. */
const WRITERS = 4
const PAUSE_MS = 20
/** An index normally has every item that is this old. */
const FED_MS = 5000
const PATIENCE_MS = 60_000

type Key = Record<string, AttributeValue>
type Ask = (from: { Limit: number; ExclusiveStartKey?: Key }) => Promise<{ Items?: Key[]; LastEvaluatedKey?: Key }>

class Missing extends Error {}

export class Filler {
  readonly #db: DynamoDB
  /** The write time of each item whose deletion has not started. */
  readonly #there = new Map<string, number>()
  /** The number of complete scans and index queries. */
  walks = 0

  constructor(db: DynamoDB) {
    this.#db = db
  }

  async fill(count: number): Promise<void> {
    await this.#each(count, async i => {
      const place = { ...keyOf(nameOf(i)), category: { S: categoryOf(i) } }
      await this.#db.putItem({ TableName: TABLE, Item: { ...place, text: { S: TEXT } } })
      this.#there.set(nameOf(i), performance.now())
    })
  }

  async empty(): Promise<void> {
    await this.#each(this.#there.size, async i => {
      this.#there.delete(nameOf(i))
      await this.#db.deleteItem({ TableName: TABLE, Key: keyOf(nameOf(i)) })
    })
  }

  /** Reads the table and its index until `isOver`. It rejects if an item is missing or duplicated. */
  async walk(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      await this.#check('a scan', performance.now(), from =>
        this.#db.scan({ TableName: TABLE, ConsistentRead: true, ...from }),
      )
      for (let i = 0; i < CATEGORIES; i++) {
        const category = categoryOf(i)
        const query: QueryCommandInput = {
          TableName: TABLE,
          IndexName: INDEX.name,
          KeyConditionExpression: 'category = :c',
          ExpressionAttributeValues: { ':c': { S: category } },
        }
        const since = performance.now() - FED_MS
        await this.#checkSoon(`a query of ${category}`, since, from => this.#db.query({ ...query, ...from }), i)
      }
      this.walks += 1
      await sleep(PAUSE_MS)
    }
  }

  /** Like `#check`, but allows missing items a minute to arrive. */
  async #checkSoon(what: string, since: number, ask: Ask, residue: number): Promise<void> {
    const patience = { limitMs: PATIENCE_MS, pauseMs: PAUSE_MS, retries: (error: unknown) => error instanceof Missing }
    await waitForSuccess(`${what} is complete`, () => this.#check(what, since, ask, residue), patience)
  }

  /** Checks that all items written before `since` are found. `residue` selects items by their number. */
  async #check(what: string, since: number, ask: Ask, residue?: number): Promise<void> {
    const expected = [...this.#there].filter(([, at]) => at <= since).map(([name]) => name)
    const found = new Set<string>()
    let from: Key | undefined
    do {
      const page = await ask({ Limit: 100, ...(from && { ExclusiveStartKey: from }) })
      for (const { pk } of page.Items ?? []) {
        const name = pk!.S!
        if (!name.startsWith(PREFIX)) continue
        if (found.has(name)) throw new Error(`${what} shows ${name} twice`)
        found.add(name)
      }
      from = page.LastEvaluatedKey
    } while (from)
    const isAsked = (name: string) => residue === undefined || Number(name.split(' ')[1]) % CATEGORIES === residue
    const missing = expected.filter(name => isAsked(name) && this.#there.has(name) && !found.has(name))
    if (missing.length > 0) throw new Missing(`${what} lacks ${missing.length} items, ${missing[0]} first`)
  }

  async #each(count: number, work: (i: number) => Promise<void>): Promise<void> {
    let next = 0
    const run = async () => {
      while (next < count) {
        await work(next++)
        await sleep(PAUSE_MS)
      }
    }
    await Promise.all(Array.from({ length: WRITERS }, run))
  }
}

function nameOf(i: number): string {
  return `${PREFIX} ${i}`
}

function categoryOf(i: number): string {
  return `filler ${i % CATEGORIES}`
}
