/**
 * Copies one table. The capture starts first, then a scan fills the target, and then the queued keys are replayed.
 * The scan and the replay never write at the same time, so an older item cannot replace a newer one.
 */
import { FatalError } from '../../../base/fatal-error.ts'
import type { Item } from '../../../data/model/item.ts'
import { BatchWriter, type WriterOptions } from '../batch-writer.ts'
import { CapacityLimit } from '../capacity-limit.ts'
import { ApiError, hasCode } from '../endpoint.ts'
import { readItems, type Side } from '../item-reader.ts'
import { formatCount, formatDuration, Meter } from '../progress.ts'
import { createTable, describeTable, isEmpty } from '../tables.ts'
import { Capture } from './capture.ts'
import { compareTables, newComparison, newScan } from './compare.ts'
import type { Context, Pair } from './context.ts'
import { loadItems } from './load.ts'
import { type Plan, sideOf } from './plan.ts'
import { copySettings, LAST_SETTINGS, targetInput, wantedSettings } from './settings.ts'
import { type CopyRecord, type CopyState, identityOf, statePath } from './state.ts'
import { enableStream, streamOf } from './stream.ts'
import { allowWrites } from './write-denial.ts'

const KEYS_PER_STEP = 2000

/** A gap in the stream has replaced the repair that was running. */
class RepairReplaced extends Error {}

export class TableCopy {
  readonly name: string
  readonly pair: Pair
  readonly state: CopyState
  readonly capture: Capture
  readonly #context: Context
  readonly #writes: WriterOptions
  readonly #replayed = new Meter('change')
  /** The last writes of a killed command may still be on their way until then. */
  readonly #replayFrom: number

  /** Creates the target and the progress file if they are missing. */
  static async prepare(context: Context, plan: Plan, open: (path: string) => CopyState): Promise<TableCopy> {
    const { source, timeToLive, step } = plan
    const target = plan.target ?? (await createTarget(context, plan))
    const state = plan.state ?? open(statePath(context.options.state, [source.table, target.table]))
    if (step === 'return' && !(await allowWrites(context, target, state)))
      throw new FatalError(`Writes to ${plan.names.target} at ${context.to.url} are still denied. Check its policy.`)
    if (step !== 'switched') state.atomically(() => startRecord(context, plan, state))
    return new TableCopy(context, { source, target, timeToLive }, state, step === 'resume')
  }

  private constructor(context: Context, pair: Pair, state: CopyState, isResumed: boolean) {
    const { follow, concurrency, writeCapacity } = context.options
    const { lateWriteMs } = context.timing
    this.name = pair.source.table.TableName
    this.pair = pair
    this.state = state
    this.capture = new Capture(context, pair.source, state)
    this.#context = context
    this.#replayFrom = isResumed && follow ? context.now() + lateWriteMs : 0
    this.#writes = {
      table: pair.target.table,
      concurrency,
      limit: writeCapacity === undefined ? undefined : new CapacityLimit(writeCapacity),
      // Such a write could replace a later one, so its keys are copied again when it can no longer arrive.
      onUnknownOutcome: follow ? keys => state.postpone(keys, context.now() + lateWriteMs) : undefined,
    }
  }

  /** How far the target is behind the source, in milliseconds. */
  get lag(): number {
    const oldest = this.state.peek(1)[0]?.changedAt ?? Number.POSITIVE_INFINITY
    return Math.max(0, this.#context.now() - Math.min(oldest, this.capture.readAt))
  }

  get isDrained(): boolean {
    return !this.state.record.repair && this.state.isDrained()
  }

  statusLine(): string {
    const replayed = this.#replayed
    const { queued } = this.state
    const waiting = `${formatCount(queued)} waiting, lag ${formatDuration(this.lag)}`
    return `${this.name}: ${waiting}; replayed ${replayed.text(queued > KEYS_PER_STEP ? replayed.count + queued : 0)}`
  }

  /** Resolves when the target is filled. The replay and repairs then go on in the background. */
  async load(): Promise<void> {
    const context = this.#context
    if (this.state.record.load.some(position => position !== 'end'))
      await context.inTurn(() => loadItems(context, this.pair, this.state, this.#writes))
    context.background(this.#replayForever())
    context.background(this.#repairForever())
  }

  /** Resolves when the changes that were made before the call are in the target. */
  async catchUp(): Promise<void> {
    const { state, capture, name } = this
    const context = this.#context
    const now = context.now()
    await context.waitUntil(
      () => (state.record.repair ? `the tables of ${name} are compared` : capture.goal),
      context.until(() => capture.readAt >= now && !state.record.repair),
    )
    const last = state.lastPlace()
    await context.waitUntil(
      () =>
        context.now() < this.#replayFrom ? 'no write of the last run can arrive' : `the changes of ${name} are copied`,
      context.until(() => (state.peek(1)[0]?.place ?? Number.POSITIVE_INFINITY) > last),
    )
  }

  isPending(key: Item): boolean {
    return this.state.isPending(key)
  }

  /** Resolves with whether all settings were carried over. */
  copySettings(which: 'early' | 'all'): Promise<boolean> {
    return this.#context.waitUntil(`the settings of ${this.name} are copied`, this.#copySettings(which))
  }

  async #copySettings(which: 'early' | 'all'): Promise<boolean> {
    const names = wantedSettings(this.#context.options).filter(name => which === 'all' || !LAST_SETTINGS.includes(name))
    // After a switch, the source's stream may be gone, and the target's is in place.
    const hasStream = this.state.record.switched !== undefined || (await this.#copyStream())
    return (await copySettings(this.#context, this.pair, names)) && hasStream
  }

  /** Returns the function that records the switch. From then on, this direction never writes again. */
  async prepareSwitch(): Promise<() => void> {
    const { endpoint, table } = this.pair.target
    const stream = streamOf(await describeTable(endpoint, table.TableName))
    return () => {
      this.state.update({ switched: { at: this.#context.now(), stream } })
      this.state.sync()
    }
  }

  /** The target's stream is enabled after the scan, so that its consumers do not get every item as a new one. */
  async #copyStream(): Promise<boolean> {
    const { source, target } = this.pair
    if (this.#context.options.without?.includes('stream')) return true
    const { StreamSpecification } = await describeTable(source.endpoint, this.name)
    if (!StreamSpecification?.StreamEnabled) return true
    if (streamOf(await describeTable(target.endpoint, target.table.TableName))) return true
    try {
      const arn = await enableStream(target, StreamSpecification.StreamViewType!)
      if (this.state.record.ownsStream) this.state.update({ ownTargetStream: arn })
      return true
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      this.#context.say(`${this.name}: The stream could not be enabled: ${error.message}`)
      return false
    }
  }

  /** A key leaves the queue only after its current item has been written or deleted. */
  async #replayForever(): Promise<void> {
    const context = this.#context
    const state = this.state
    const writer = new BatchWriter(this.pair.target.endpoint, { ...this.#writes, onWritten: this.#replayed.add })
    await context.until(() => context.now() >= this.#replayFrom)
    while (true) {
      state.enqueueDue(context.now())
      const queued = state.peek(KEYS_PER_STEP)
      if (queued.length > 0) {
        const keys = queued.map(({ key }) => key)
        await readItems(this.pair.source, keys, (_, key, item) => (item ? writer.put(item) : writer.delete(key)))
        await writer.flush()
        state.atomically(() => state.dequeueThrough(queued.at(-1)!.place))
      } else await context.pause(context.timing.pollMs / 5)
    }
  }

  async #repairForever(): Promise<void> {
    while (true) {
      await this.#context.until(() => this.state.record.repair !== undefined)
      await this.#context
        .inTurn(() => this.#repair())
        .catch(error => {
          if (!(error instanceof RepairReplaced)) throw error
        })
    }
  }

  async #repair(): Promise<void> {
    const context = this.#context
    const state = this.state
    const repair = state.record.repair!
    const save = (change: () => void) => {
      if (state.record.repair !== repair) throw new RepairReplaced()
      state.atomically(change)
    }
    let differences = 0
    await compareTables(context, this.pair, repair, (keys, advance) =>
      save(() => {
        for (const key of keys) state.enqueue(key, context.now())
        differences += keys.length
        advance()
        state.update({ repair })
      }),
    )
    save(() => state.update({ repair: undefined }))
    context.say(`${this.name}: Compared the tables, and found ${formatCount(differences, 'difference')} to copy.`)
  }
}

async function createTarget(context: Context, { source, names }: Plan): Promise<Side> {
  const input = targetInput(source, names.target, context.options)
  const { table, isNew } = await context
    .waitUntil(`${names.target} is created`, createTable(context.to, input))
    .catch(cause => {
      if (!hasCode(cause, 'ValidationException', 'LimitExceededException')) throw cause
      const remedy = 'Create the target yourself, for example with fewer indexes, and run the command again.'
      throw new FatalError(`${cause.message}\n${remedy}`, { cause })
    })
  const target = await sideOf(context, context.to, table)
  if (!isNew && !(await isEmpty(context.to, names.target)))
    throw new FatalError(`Somebody else has just created ${names.target} at ${context.to.url}. Run the command again.`)
  return target
}

function startRecord({ options }: Context, { step, source }: Plan, state: CopyState): void {
  const start = { source: identityOf(source.table), follows: options.follow ?? false, loaded: 0 }
  if (step === 'resume') state.update({ follows: start.follows })
  else if (step === 'return') {
    state.forgetShards()
    state.replace({ ...start, load: [], hasItems: true, ...wayBack(state.record) })
  } else {
    const hasItems = step === 'overwrite'
    state.replace({ ...start, load: hasItems ? [] : newScan(options.segments), hasItems })
  }
  const { hasItems, repair } = state.record
  if (options.overwrite && hasItems && !repair) state.update({ repair: newComparison(options.segments) })
}

/** The tables were equal at the switch, so the stream of the former target has all that the former source lacks. */
function wayBack({ switched, ownTargetStream }: CopyRecord): Partial<CopyRecord> {
  if (!switched?.stream) return {}
  return { stream: { arn: switched.stream, readAt: switched.at }, ownsStream: ownTargetStream === switched.stream }
}
