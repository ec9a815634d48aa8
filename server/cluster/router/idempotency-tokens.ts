/**
 * Maps each client token to its request and to the deciding partition of its transaction, so that a reused token is
 * recognized whichever partitions the next request touches. The map is a hidden table, written with conditional puts
 * before a transaction commits. Exactly-once application (INV-T4) does not depend on it: the deciding partition's log
 * guarantees that.
 */

import { Periodic } from '../../base/async/periodic.ts'
import { poll } from '../../base/async/retry.ts'
import { SingleFlight } from '../../base/async/single-flight.ts'
import { type Clock, passedTime, sleep } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import { rowKey } from '../../data/codec/key.ts'
import { hashRange } from '../../data/codec/range.ts'
import type { Condition } from '../../data/expression/bound.ts'
import { DEFAULT_ACCOUNT } from '../../data/model/account.ts'
import { DynamoError, internalServerError } from '../../data/model/errors.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson } from '../../data/model/json.ts'
import type { KeySchema } from '../../data/model/schema.ts'
import { INITIAL_PLAIN_VALUES } from '../../data/model/simple-settings.ts'
import { itemSize } from '../../data/model/size.ts'
import type { TableRecord } from '../../data/model/table.ts'
import type { Token } from '../../engine/partition/transaction.ts'
import { TOKEN_MS } from '../../engine/partition/transaction-times.ts'
import type { Metadata, MetadataEntry } from '../../ports/metadata/metadata.ts'
import type { Items } from '../state/database.ts'
import type { Leaders } from '../state/leaders.ts'
import { type LeaderRecord, leaderKey, type Realm, tokensKey } from '../state/records.ts'
import type { Placement } from '../state/tables/placement.ts'
import { tableChanges } from '../state/tables/table-changes.ts'
import { slices } from '../state/tables/table-partitions.ts'
import { ItemRouter } from './item-router.ts'
import { NO_LEADER } from './leader-client.ts'

/** A claim outlives the deciding partition's ten minutes by more than a transaction can take. */
const CLAIM_MS = 11 * 60_000
invariant(CLAIM_MS > TOKEN_MS, 'a claim must outlive the token in the deciding partition')
const SWEEP_MS = 30_000
/** The first transaction waits this long for the hidden table to be created. */
const READY_MS = 5000
const READY_CHECK_MS = 5
/** A stall of this process can use up the time, while the creation needs many turns of the event loop. */
const READY_CHECKS = 50
/**
 * The hidden table starts with at most this many partitions. With a larger `--partitions`, creating them would delay
 * the first transaction, and each claim would get a log entry of its own.
 */
const MAX_DEFAULT_PARTITIONS = 8
/** A sweep of several pages ends after this many hashes, so a claim is read about three times in its life. */
const SWEEP_HASHES = 2 ** 32 / 10
const SWEEP_ROWS = 500
const SWEEP_PAUSE_MS = 20

export const TOKENS_TABLE = 'client tokens'
const KEY: KeySchema = { hash: [{ name: 'token', type: 'S' }], range: [] }
const IS_NEW: Condition = { kind: 'notExists', path: ['token'] }
/** The last release also stores claims with this request, which hold no token. */
const PLACEHOLDER = 'placeholder'

/**
 * An earlier claim belongs to another request, or to the same request with the deciding partition `home`. If that was
 * written differently, `request` is its hash, under which the partition knows the token.
 */
export type EarlierClaim = { kind: 'other' } | { kind: 'same'; home: string; request?: string }

export type TokenDeps = { metadata: Metadata; leaders: Leaders; clock: Clock; random: Random; logger: Logger }

type TokenTable = { table: TableRecord; items: Items }

/**
 * All accounts share the hidden table, so tokens outside the default account get a prefix. It is longer than the 36
 * characters that a client may send, so no token of the default account can equal a prefixed one.
 */
export function tokenInAccount(token: Token, account = DEFAULT_ACCOUNT): Token {
  return account === DEFAULT_ACCOUNT ? token : { ...token, token: account.padEnd(37, ':') + token.token }
}

/** While it is started, it removes expired claims. */
export class IdempotencyTokens extends Periodic {
  /** The ID of the hidden table, once this process has used it. */
  tableId: string | undefined
  readonly #deps: TokenDeps
  readonly #recordKey: string
  readonly #placement: Placement
  /** The key after which the next sweep continues. */
  #sweptTo: Buffer | undefined
  #opened: Promise<TokenTable> | undefined

  constructor(deps: TokenDeps, realm: Realm, placement: Placement) {
    super(
      deps.clock,
      SWEEP_MS,
      () => this.#sweep(),
      err => deps.logger.debug({ err }, 'cannot remove expired client tokens; retrying'),
    )
    this.#deps = deps
    this.#recordKey = tokensKey(realm)
    this.#placement = placement
  }

  /** Claims the token for the request. Returns the earlier claim if there is one. */
  async claim(token: Token, home: string, meaning?: string): Promise<EarlierClaim | undefined> {
    const earlier = await this.#put(token, home, meaning, this.#isFree())
    if (!earlier) return undefined
    // A claim without options matches by its request alone.
    if (earlier.options && earlier.options.S !== token.options) return { kind: 'other' }
    if (earlier.request?.S === token.request) return { kind: 'same', home: earlier.home!.S! }
    // The last release neither stores nor reads the meaning, so its claims and its retries match by the request.
    if (meaning === undefined || earlier.meaning?.S !== meaning) return { kind: 'other' }
    return { kind: 'same', home: earlier.home!.S!, request: earlier.request!.S! }
  }

  /** Renews the claim of a request whose earlier attempt failed. Returns false if another request now holds it. */
  async renew(token: Token, home: string, meaning?: string): Promise<boolean> {
    return (await this.#put(token, home, meaning, { kind: 'or', terms: [IS_NEW, isFor(token.request)] })) === undefined
  }

  #isFree(): Condition {
    return { kind: 'or', terms: [IS_NEW, expiredBy(passedTime(this.#deps.clock)), isFor(PLACEHOLDER)] }
  }

  /** Writes a claim. Returns the existing item if the condition fails. */
  async #put(
    claimed: Token,
    home: string,
    meaning: string | undefined,
    condition: Condition,
  ): Promise<Item | undefined> {
    const { token, request, options } = claimed
    const { table, items } = await this.#open()
    const expires = this.#deps.clock.now() + CLAIM_MS
    const item: Item = {
      token: { S: token },
      request: { S: request },
      home: { S: home },
      expires: { N: String(expires) },
    }
    if (options !== undefined) item.options = { S: options }
    if (meaning !== undefined) item.meaning = { S: meaning }
    // Without this mark, the last release would let a guest of the account inherit the claim.
    item.byAccount = { BOOL: true }
    const put = { kind: 'put' as const, key: rowKey(KEY, item), item, size: itemSize(item) }
    try {
      await items.write(table, { ...put, condition, returnOnFailure: true })
      return undefined
    } catch (error) {
      if (!(error instanceof DynamoError) || error.code !== 'ConditionalCheckFailedException') throw error
      return error.members!.Item as Item
    }
  }

  /** Opens the hidden table and creates it on first use. */
  #open(): Promise<TokenTable> {
    this.#opened ??= this.#find()
      .then(async table => this.#tokenTableOf(table ?? (await this.#create())))
      .catch(error => {
        this.#opened = undefined
        throw error
      })
    return this.#opened
  }

  /** Resolves when the table's partitions have adopted its schema. */
  async #tokenTableOf(table: TableRecord): Promise<TokenTable> {
    const { leaders, clock, metadata, logger } = this.#deps
    const end = clock.monotonic() + READY_MS
    // The children of a split have the schema from their start.
    for (const { id } of table.schemaVersion === 1 ? table.partitions : []) {
      const schedule = { pauseMs: READY_CHECK_MS, limitMs: end - clock.monotonic(), minAttempts: READY_CHECKS }
      if (!(await poll(clock, schedule, () => metadata.get(leaderKey(id)).then(isReady))))
        throw internalServerError(NO_LEADER)
    }
    // The router asks for the record only when a partition does not answer, which a split may have replaced.
    const reading = new SingleFlight(async () => {
      opened.table = (await this.#find()) ?? opened.table
    })
    const find = () => {
      reading.run().catch(err => logger.debug({ err }, 'cannot read the record of the client tokens; retrying'))
      return opened.table
    }
    const opened: TokenTable = { table, items: new ItemRouter({ find }, leaders, clock, 0) }
    this.tableId = table.id
    return opened
  }

  async #find(): Promise<TableRecord | undefined> {
    const entry = await this.#deps.metadata.get(this.#recordKey)
    return entry && (JSON.parse(entry.value) as TableRecord)
  }

  async #create(): Promise<TableRecord> {
    const { metadata, random, clock } = this.#deps
    const desired = await this.#placement.desired(TOKENS_TABLE)
    // The transactions of all tables write to it, so each node leads a part.
    const nodes = (await this.#placement.countNodes?.(desired)) ?? 0
    const partitions = Math.max(nodes, Math.min(desired.partitions, MAX_DEFAULT_PARTITIONS))
    const table = newTokenTable(random, clock.now(), partitions)
    const commit = await tableChanges(metadata, this.#placement, { key: this.#recordKey, version: 0 }, table)
    return (await metadata.commit(commit)) ? table : (await this.#find())!
  }

  /** Removes expired claims. */
  async #sweep(): Promise<void> {
    if (!this.#opened && !(await this.#find())) return
    const { table, items } = await this.#open()
    const { clock } = this.#deps
    const hash = () => this.#sweptTo?.readUInt32BE() ?? 0
    for (const end = hash() + SWEEP_HASHES; this.isStarted && hash() < end; ) {
      const range = { ...hashRange(0, 2 ** 32), after: this.#sweptTo, limit: SWEEP_ROWS, maxBytes: 1e6 }
      const page = await items.range(table, undefined, range, true)
      const found = page.rows.map(({ json }) => parseJson<Item>(json))
      const now = passedTime(clock)
      const over = found.filter(({ expires }) => Number(expires!.N) <= now)
      await Promise.all(items.together(() => over.map(item => this.#remove(table, items, item, now))))
      this.#sweptTo = page.cut ? rowKey(KEY, found.at(-1)!) : undefined
      if (!page.cut) return
      await sleep(clock, SWEEP_PAUSE_MS)
    }
  }

  async #remove(table: TableRecord, items: Items, { token }: Item, now: number): Promise<void> {
    const keyItem = { token: token! }
    const condition: Condition = { kind: 'or', terms: [IS_NEW, expiredBy(now)] }
    try {
      await items.write(table, { kind: 'delete', key: rowKey(KEY, keyItem), keyItem, condition })
    } catch (error) {
      // The token was claimed again in the meantime.
      if (!(error instanceof DynamoError)) throw error
    }
  }
}

function isReady(leader: MetadataEntry | undefined): boolean {
  return leader !== undefined && (JSON.parse(leader.value) as LeaderRecord).schemaVersion > 0
}

function isFor(request: string): Condition {
  return { kind: 'compare', comparator: '=', left: { path: ['request'] }, right: { value: { S: request } } }
}

function expiredBy(now: number): Condition {
  return { kind: 'compare', comparator: '<=', left: { path: ['expires'] }, right: { value: { N: String(now) } } }
}

function newTokenTable(random: Random, now: number, partitions: number): TableRecord {
  const none = { read: 0, write: 0 }
  return {
    id: random.uuid(),
    // The space keeps this name from colliding with a user's table.
    name: TOKENS_TABLE,
    status: 'ACTIVE',
    createdAt: now,
    attributeDefinitions: [{ AttributeName: 'token', AttributeType: 'S' }],
    keySchema: [{ AttributeName: 'token', KeyType: 'HASH' }],
    localIndexes: [],
    globalIndexes: [],
    billingMode: 'PAY_PER_REQUEST',
    throughput: none,
    warmThroughput: none,
    ...INITIAL_PLAIN_VALUES,
    tags: [],
    partitions: slices(partitions, () => random.uuid()),
    schemaVersion: 1,
  }
}
