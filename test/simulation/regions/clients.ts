/** Sends the writes of a script to their regions, and records them for the model. */
import { DynamoError } from '../../../server/data/model/errors.ts'
import { isTrouble, REFUSALS } from '../clients.ts'
import { HELD_MS } from '../driver.ts'
import { EPOCH } from '../environment/process.ts'
import { control, keyOf, TABLE } from '../requests.ts'
import type { Json, World } from '../world.ts'
import type { Write } from './model.ts'
import type { RegionStep, RegionsScript } from './script.ts'

type Change = Pick<Write, 'key' | 'value' | 'expires'>

export class RegionClients {
  readonly writes: Write[] = []
  readonly complaints: string[] = []
  readonly counts = new Map<string, number>()
  /** This region gets no further requests, because it is leaving the group. */
  closed: number | undefined
  readonly #worlds: World[]
  readonly #script: RegionsScript
  #values = 0

  constructor(worlds: World[], script: RegionsScript) {
    this.#worlds = worlds
    this.#script = script
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1)
  }

  async do({ region, op, keys: [key, second] }: Omit<RegionStep, 'at'>): Promise<void> {
    if (region === this.closed) return
    const value = `v${this.#values++}`
    const target = { TableName: TABLE, Key: keyOf(key) }
    const write = (operation: string, input: object, ...changes: Change[]) =>
      this.#write(region, operation, input, changes)
    const put = (Item: Json, change: Change) => write('PutItem', { TableName: TABLE, Item }, change)
    switch (op) {
      case 'put':
        return put(itemOf(key, value), { key, value })
      case 'expire': {
        const { time, options } = this.#worlds[region]!
        const expires = Math.floor((EPOCH + time.now + options.region!.clockOffsetMs) / 1000)
        return put({ ...itemOf(key, value), expires: { N: String(expires) } }, { key, value, expires: true })
      }
      case 'repeat': {
        const { Item } = (await this.#ask(region, 'GetItem', target)) ?? {}
        if (!Item) return write('DeleteItem', target, { key, value: null })
        return put(Item, { key, value: Item.v.S, expires: Item.expires !== undefined })
      }
      case 'update': {
        const update = {
          UpdateExpression: 'SET v = :v REMOVE expires',
          ExpressionAttributeValues: { ':v': { S: value } },
        }
        return write('UpdateItem', { ...target, ...update }, { key, value })
      }
      case 'delete':
        return write('DeleteItem', target, { key, value: null })
      case 'transact': {
        const TransactItems = [{ Put: { TableName: TABLE, Item: itemOf(second, value) } }, { Delete: target }]
        return write('TransactWriteItems', { TransactItems }, { key: second, value }, { key, value: null })
      }
      case 'addIndex':
        await this.#worlds[region]!.ask('s0', 'UpdateTable', control({ op }).input).catch(() => {})
    }
  }

  async #write(region: number, operation: string, input: object, changes: Change[]): Promise<void> {
    const { time, options } = this.#worlds[region]!
    const { theme, leaving, faults } = this.#script
    const isTransaction = changes.length > 1
    const start = time.now
    const answer = await this.#ask(region, operation, isTransaction ? input : { ...input, ReturnValues: 'ALL_OLD' })
    this.count(answer ? 'write done' : 'write refused or unknown')
    if (answer === null) return
    const end = answer ? time.now : Number.POSITIVE_INFINITY
    // A transaction is acknowledged before its items are written. A fault can delay that.
    const isDisturbed = faults.some(fault => fault.region === region && !('to' in fault))
    const by = end + (isTransaction ? (isDisturbed ? HELD_MS : 200) : 0)
    const offset = options.region!.clockOffsetMs
    const clocks = { earliest: start + offset - options.skew - 1, latest: by + offset + options.skew + 1 }
    const replaced = answer && !isTransaction ? (answer.Attributes?.v.S ?? null) : undefined
    // A replica that is deleted hands over all of its writes.
    const mayBeLost = region === leaving?.region && (theme === 'lose' || (theme !== 'delete' && this.closed === region))
    for (const change of changes) {
      const write = { ...change, region, start, end, by, ...clocks, replaced, isCertain: !!answer && !mayBeLost }
      this.writes.push(write)
      this.#worlds[0]!.trace.note(JSON.stringify(write))
    }
  }

  /** Returns null if the request had no effect, and undefined if its outcome is unknown. */
  #ask(region: number, operation: string, input: object): Promise<Json> {
    return this.#worlds[region]!.ask('s0', operation, input).catch((error: Error) => {
      if (error instanceof DynamoError && REFUSALS.has(error.code)) return null
      if (!isTrouble(error) && (error as DynamoError).code !== 'InternalServerError')
        this.complaints.push(`${operation} failed: ${error.stack}`)
      return undefined
    })
  }
}

function itemOf(key: string, value: string): object {
  const number = Number(value.slice(1))
  return { ...keyOf(key), v: { S: value }, owner: { S: `o${number % 3}` }, rank: { N: String(number) } }
}
