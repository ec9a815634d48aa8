/** Runs a script of a revert. The table is at rest at both ends of the period, so that scans show what it must undo. */
import { isDeepStrictEqual } from 'node:util'
import { DynamoError } from '../../../server/data/model/errors.ts'
import type { Item } from '../../../server/data/model/item.ts'
import { insist, sleep } from '../backup.ts'
import { checkIndexes, scan } from '../checks/indexes.ts'
import { checkStreams, readStream } from '../checks/streams.ts'
import { isTrouble, REFUSALS } from '../clients.ts'
import { Driver } from '../driver.ts'
import { EPOCH } from '../environment/process.ts'
import { inject } from '../faults.ts'
import { History } from '../history.ts'
import { checkJobsEnded, crashInSteps } from '../jobs.ts'
import { createTable, keyOf, TABLE } from '../requests.ts'
import { type RunOptions, type RunResult, supervise, worldOptions } from '../run.ts'
import { type Json, World } from '../world.ts'
import { checkRevert, type Items } from './check.ts'
import { ATTRIBUTES, NEW_KEYS, OLD_KEYS, type Phase, type RevertScript, type Write } from './script.ts'

const TableName = TABLE
const PAST = { N: String(Math.floor(EPOCH / 1000) - 1000) }
const FUTURE = { N: String(Math.floor(EPOCH / 1000) + 1e6) }
/** The TTL of these items before and after the damage. */
const EXPIRING = { expired: [PAST, PAST], prolonged: [PAST, FUTURE], shortened: [FUTURE, PAST] }

export function runRevert(script: RevertScript, options: RunOptions = {}): Promise<RunResult> {
  const prepare = (folder: string) => {
    const world = new World({ ...worldOptions(script.setup), seed: script.seed, loud: options.loud }, folder)
    const history = new History()
    return { worlds: [world], history, whole: () => new Run(world, history, script).whole() }
  }
  return new Promise(resolve => setImmediate(() => resolve(supervise(script.seed, options, prepare))))
}

class Run {
  readonly #world: World
  readonly #driver: Driver
  readonly #history: History
  readonly #script: RevertScript

  constructor(world: World, history: History, script: RevertScript) {
    this.#world = world
    this.#driver = new Driver(world)
    this.#history = history
    this.#script = script
  }

  whole(): void {
    const driver = this.#driver
    const { setup, choice, undoes } = this.#script
    this.#boot()
    this.#work('early')
    const [from, before] = this.#rest()
    this.#putExpiring(1)
    if (setup.timeToLive)
      this.#insist('UpdateTimeToLive', { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } })
    this.#work('damage')
    const hasExpired = (item?: Item) => setup.timeToLive && item?.ttl?.N === PAST.N
    driver.wait('the expired items are gone', () => !scan(driver).some(hasExpired), undefined, 300)
    const [to, after] = this.#rest()
    const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' }
    const { LatestStreamArn } = this.#insist('UpdateTable', { TableName, StreamSpecification }).TableDescription
    this.#insist('DescribeTable', { TableName }, ({ Table }) => Table.TableStatus === 'ACTIVE')

    const endCrashes = crashInSteps(this.#world, this.#history, setup.jobs!)
    const reverting = this.#revert(from, to)
    this.#work('later', reverting)
    endCrashes()
    const operation = driver.settle('the revert has ended', reverting)
    driver.awaitRecovery()
    this.#rest()
    const records = readStream(driver, LatestStreamArn)
    const written = checkRevert(
      { before, after, records, operation, skipped: this.#skipped(operation) },
      choice,
      hasExpired,
    )
    this.#history.count('revert done')
    if (undoes && written.size > 0) this.#undo(operation, written)
    checkStreams(driver, false)
    checkIndexes(driver)
    checkJobsEnded(driver)
  }

  #boot(): void {
    const driver = this.#driver
    driver.startCluster()
    driver.createTable(createTable(this.#script.setup).input)
    const values = Object.fromEntries(ATTRIBUTES.map(name => [name, { S: 'first' }]))
    const puts = OLD_KEYS.map(key => insist(this.#world, 'PutItem', { TableName, Item: { ...keyOf(key), ...values } }))
    driver.settle('the table is filled', Promise.all(puts))
    this.#putExpiring(0)
    this.#insist('UpdateContinuousBackups', {
      TableName,
      PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
    })
    this.#insist('DescribeContinuousBackups', { TableName }, answer => JSON.stringify(answer).includes('"Earliest'))
  }

  #putExpiring(version: number): void {
    for (const [key, ttls] of Object.entries(EXPIRING))
      this.#insist('PutItem', { TableName, Item: { ...keyOf(key), a: { S: 'first' }, ttl: ttls[version] } })
  }

  /** Returns a time at which, by every clock, the table had these items. A write without an answer may come late. */
  #rest(): [seconds: number, items: Items] {
    const { time } = this.#world
    const pause = () => time.run(() => false, time.now + 2 * this.#script.setup.skew + 5)
    const read = (): Items => {
      // Unlike a scan, this read waits for the transactions that are decided but not applied.
      const keys = [...OLD_KEYS, ...NEW_KEYS]
      this.#driver.ask('TransactGetItems', {
        TransactItems: keys.map(key => ({ Get: { TableName, Key: keyOf(key) } })),
      })
      return new Map(scan(this.#driver).map(item => [item.p!.S!, item]))
    }
    for (let items = read(); ; ) {
      pause()
      const seconds = Math.floor(EPOCH + time.now) / 1000
      pause()
      const again = read()
      if (isDeepStrictEqual(items, again)) return [seconds, items]
      items = again
    }
  }

  /** Runs the clients and the faults of a phase, and `also`. */
  #work(phase: Phase, also?: Promise<unknown>): void {
    const world = this.#world
    const faults = this.#script.faults.filter(fault => fault.phase === phase)
    for (const fault of faults)
      world.time.after(fault.at, () => {
        world.trace.note(`fault: ${JSON.stringify(fault)}`)
        inject(world, fault, (ms, task) => void world.time.after(ms, task))
      })
    const steps = this.#script.steps.filter(step => step.phase === phase)
    const clients = [...Map.groupBy(steps, ({ client }) => client).values()].map(async own => {
      for (const step of own) {
        await sleep(world, step.pause)
        await this.#write(step)
      }
    })
    const ended = sleep(world, Math.max(0, ...faults.map(({ at, ms }) => at + ms + 1))).then(() => world.endFaults())
    this.#driver.settle(`the phase ${phase} ends`, Promise.all([...clients, ended, also]))
    if (phase === 'damage') this.#driver.awaitRecovery()
  }

  /** A write is never repeated, so that its value appears at most once. */
  async #write({ server, op, keys, attribute, value }: Write): Promise<void> {
    const removed = ATTRIBUTES[(ATTRIBUTES.indexOf(attribute) + 1) % ATTRIBUTES.length]
    const update = {
      UpdateExpression: `SET #set = :value${op === 'set' ? '' : ' REMOVE #removed'}`,
      ExpressionAttributeNames: { '#set': attribute, ...(op !== 'set' && { '#removed': removed }) },
      ExpressionAttributeValues: { ':value': { S: value } },
    }
    const kind = op === 'put' ? 'Put' : op === 'delete' ? 'Delete' : 'Update'
    const inputs = keys.map(key => {
      if (kind === 'Put') return { TableName, Item: { ...keyOf(key), [attribute]: { S: value } } }
      return { TableName, Key: keyOf(key), ...(kind === 'Update' && update) }
    })
    const asking =
      keys.length === 1
        ? this.#world.ask(`s${server}`, `${kind}Item`, inputs[0]!)
        : this.#world.ask(`s${server}`, 'TransactWriteItems', {
            TransactItems: inputs.map(input => ({ [kind]: input })),
          })
    await asking.then(
      () => this.#history.count('write done'),
      error => {
        const isKnown = error instanceof DynamoError && (REFUSALS.has(error.code) || error.status >= 500)
        if (!isKnown && !isTrouble(error)) throw error
        this.#history.count('write failed')
      },
    )
  }

  async #revert(RevertFromTime: number, RevertToTime: number): Promise<Json> {
    const { choice, units, cancelAt, previews } = this.#script
    const input = {
      ...{ RevertFromTime, RevertToTime, MaxWriteRequestUnits: units },
      ...{ OnConflict: choice.onConflict, EventNames: choice.events },
      FilterExpression: choice.having && `attribute_exists(${choice.having})`,
    }
    if (previews)
      await this.#ended((await this.#start({ ...input, ClientToken: 'preview', DryRun: true })).BulkOperationArn)
    const { BulkOperationArn } = await this.#start({ ...input, ClientToken: 'revert' })
    if (cancelAt !== undefined) {
      await sleep(this.#world, cancelAt)
      await insist(this.#world, 'CancelBulkOperation', { BulkOperationArn }).catch(error => {
        if (!/terminal state/.test(error.message)) throw error
      })
    }
    return this.#ended(BulkOperationArn)
  }

  /** During faults, the archive may lag. */
  async #start(input: object): Promise<Json> {
    try {
      return (await insist(this.#world, 'StartBulkRevertItems', { TableName, ...input })).BulkOperationDescription
    } catch (error) {
      if (!/archived only until/.test((error as Error).message)) throw error
      return sleep(this.#world, 500).then(() => this.#start(input))
    }
  }

  async #ended(BulkOperationArn: string): Promise<Json> {
    const hasEnded = (answer: Json) => answer.BulkOperationDescription.EndTime !== undefined
    return (await insist(this.#world, 'DescribeBulkOperation', { BulkOperationArn }, hasEnded)).BulkOperationDescription
  }

  #skipped({ BulkOperationArn }: Json): string[] {
    const keys: string[] = []
    let page: Json = {}
    do {
      page = this.#insist('ListBulkRevertItems', {
        TableName,
        BulkOperationArn,
        List: 'SKIPPED',
        NextToken: page.NextToken,
      })
      keys.push(...page.Items.map(({ Key }: Json) => Key.p.S))
    } while (page.NextToken)
    return keys
  }

  /** The reported times must enclose every write of the revert, and none of the period. */
  #undo({ Revert }: Json, written: Map<string, (Item | undefined)[]>): void {
    const times = { RevertFromTime: Revert.UndoFromTime, RevertToTime: Revert.UndoToTime }
    const undoing = this.#start({ ClientToken: 'undo', OnConflict: 'OVERWRITE', ...times })
    this.#driver.settle(
      'the revert is undone',
      undoing.then(({ BulkOperationArn }) => this.#ended(BulkOperationArn)),
    )
    const items = new Map(scan(this.#driver).map(item => [item.p!.S!, item]))
    for (const [key, states] of written)
      if (!states.some(state => isDeepStrictEqual(state, items.get(key))))
        throw new Error(
          `the undo has left ${JSON.stringify(items.get(key))} in place of one of ${JSON.stringify(states)}`,
        )
  }

  #insist(operation: string, input: object, isFinal?: (answer: Json) => boolean): Json {
    return this.#driver.settle(operation, insist(this.#world, operation, input, isFinal))
  }
}
