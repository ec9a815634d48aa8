/** The clients of an upgrade. Each server gets writes of new keys, and every acknowledged one must be readable later. */
import { DynamoError } from '../../../server/data/model/errors.ts'
import { sleep } from '../backup.ts'
import { isTrouble, REFUSALS } from '../clients.ts'
import type { Driver } from '../driver.ts'
import type { History } from '../history.ts'
import { keyOf, TABLE } from '../requests.ts'
import { REALM } from '../roles/base.ts'
import type { Json, World } from '../world.ts'
import { NEXT } from './releases.ts'

/** This table is created under the new rule. */
export const NEW_TABLE = 'hidden'
const PAUSE_MS = 500

export class Writers {
  readonly tables = [TABLE]
  /** The requests that an old server has served although they were sent after the rule came into force. */
  readonly servedByOld: string[] = []
  readonly #world: World
  readonly #history: History
  readonly #isInForce: () => boolean
  readonly #acknowledged: { TableName: string; key: string }[] = []
  readonly #pending: Promise<void>[] = []
  #isStopped = false

  constructor(world: World, history: History, isInForce: () => boolean) {
    this.#world = world
    this.#history = history
    this.#isInForce = isInForce
  }

  /** A client does not wait for its answers, so that requests pile up in a paused server. */
  async run(): Promise<void> {
    const world = this.#world
    const choices = world.random(5)
    for (let number = 0; !this.#isStopped; number++) {
      const { servers } = world.options
      const kind = choices.pick(['put', 'put', 'put', 'transaction', 'tag'])
      this.#pending.push(this.#send(`s${number % servers}`, kind, choices.pick(this.tables), `key${number}`))
      await sleep(world, choices.below(PAUSE_MS / servers) * 2)
    }
    await Promise.all(this.#pending)
  }

  stop(): void {
    this.#isStopped = true
  }

  check(driver: Driver): void {
    for (const TableName of this.tables) {
      const Keys = this.#acknowledged.flatMap(write => (write.TableName === TableName ? keyOf(write.key) : []))
      const isMissing = (Key: Json) => !driver.ask('GetItem', { TableName, Key, ConsistentRead: true }).Item
      const lost = Keys.filter(isMissing)
      if (lost.length > 0) throw new Error(`acknowledged writes to ${TableName} are lost: ${JSON.stringify(lost)}`)
    }
    if (this.servedByOld.length > 0) throw new Error(`an old server has served ${this.servedByOld.join(', ')}`)
  }

  async #send(server: string, kind: string, TableName: string, key: string): Promise<void> {
    const world = this.#world
    const Item = { ...keyOf(key), owner: { S: key } }
    const ResourceArn = `arn:aws:dynamodb:${REALM.region}:${REALM.account}:table/${TableName}`
    const [operation, input] = {
      put: ['PutItem', { TableName, Item }],
      transaction: ['TransactWriteItems', { ClientRequestToken: key, TransactItems: [{ Put: { TableName, Item } }] }],
      tag: ['TagResource', { ResourceArn, Tags: [{ Key: 'last', Value: key }] }],
    }[kind] as [string, object]
    const [asked, wasInForce] = [world.process(server), this.#isInForce()]
    try {
      await world.ask(server, operation, input)
    } catch (error) {
      const isKnown = error instanceof DynamoError && (REFUSALS.has(error.code) || error.status >= 500)
      if (!isKnown && !isTrouble(error as Error)) throw error
      return this.#history.count(`${kind} failed`)
    }
    this.#history.count(`${kind} done`)
    if (kind !== 'tag') this.#acknowledged.push({ TableName, key })
    const isOld = asked !== undefined && asked === world.process(server) && asked.revision < NEXT
    if (wasInForce && isOld) this.servedByOld.push(`${operation} of ${key}`)
  }
}
