/**
 * Writes the records of a bulk operation. The operation's receipt is stored like a client token, so it is replicated,
 * copied and expired like one, and it keeps a split partition from being removed.
 *
 * INV-B3  A record and the receipt that lists it are in one log entry. A call that is older than the receipt is refused.
 * INV-B9  A row's digest is compared in the turn that replaces the row, and with all pending writes applied.
 */
import type { Clock } from '../../../base/clock.ts'
import { writeUnits } from '../../../data/capacity/units.ts'
import type { TableSchema } from '../../../data/model/schema.ts'
import { itemSize } from '../../../data/model/size.ts'
import {
  type BulkAnswer,
  type BulkPut,
  type BulkRequest,
  billedBytes,
  imageDigest,
  mayGrow,
  NO_RECEIPT,
  type Receipt,
  withWritten,
} from '../../partition/bulk-put.ts'
import type { WriteCommand } from '../../partition/command.ts'
import { type Effect, effectBytes } from '../../partition/entry.ts'
import { evaluate } from '../../partition/evaluate.ts'
import type { TransactionStep } from '../../partition/transaction-steps.ts'
import type { Store } from '../../store/store.ts'
import { NotLeading } from '../errors.ts'
import { refusalOf } from '../transactions/evaluator.ts'
import type { Locks } from '../transactions/locks.ts'
import type { Batches } from './batches.ts'
import type { PendingRow } from './pending.ts'

export type BulkPutDeps = {
  store: Store
  batches: Batches
  locks: Locks
  clock: Clock
  /** Resolves when writes may proceed. Returns undefined if they may now. */
  room(): Promise<void> | undefined
}

/** Calls that arrive later than this are refused. A released receipt fences them for twice as long. */
const CALL_WINDOW_MS = 5 * 60_000
/** Further puts are postponed when the effects and the returned items have this size. */
const MAX_BYTES = 1024 * 1024

const CHANGED = { code: 'ConditionalCheckFailed', message: 'The item has changed.' } as const

type Evaluated = Omit<BulkAnswer, 'receipt' | 'time'> & { effects: Effect[]; written: number[] }

export class BulkPuts {
  readonly #deps: BulkPutDeps
  #previous: Promise<unknown> = Promise.resolve()

  constructor(deps: BulkPutDeps) {
    this.#deps = deps
  }

  /** Calls run one at a time, so each finds the previous receipt in the store. Errors: LeaderError, ThrottlingException. */
  call(request: BulkRequest): Promise<BulkAnswer> {
    const answer = this.#previous.then(() => this.#call(request))
    // The caller gets the error, and the next call only waits for its turn.
    this.#previous = answer.then(
      () => {},
      () => {},
    )
    return answer
  }

  async #call(request: BulkRequest): Promise<BulkAnswer> {
    const { store, batches, clock, room } = this.#deps
    // The name is longer than any client token.
    const token = `bulk-operation/${request.operation}`
    const keys = request.puts.map(({ command }) => command.key)
    await store.items.with(keys, () => (keys.length > 0 ? room() : undefined), { token })
    const isSealed = batches.isSealed && keys.length === 0
    const refusal = (isSealed ? undefined : batches.refusal()) ?? batches.throttle(request.puts.some(mayGrow))
    if (refusal) throw refusal
    const stored = store.transactions.token(token)
    const receipt = stored ? (JSON.parse(stored.request) as Receipt) : NO_RECEIPT
    if (request.call <= receipt.call || clock.now() - request.sentAt > CALL_WINDOW_MS)
      throw new NotLeading('the call of the bulk operation is outdated; check the clocks if this repeats')
    if (!batches.staysSealed) return this.#write(token, receipt, request)
    const forget: TransactionStep = { kind: 'forget', time: request.keepUntil, transactions: [], tokens: [token] }
    // A final seal needs no fence, but only a logged step proves that it is durable.
    const batch = batches.addAll([], [request.releases ? forget : { ...forget, tokens: [] }])
    return batches.after(batch, () => ({ receipt, refusals: [], postponed: [], units: 0, time: batches.time.last }))
  }

  /** The entry follows all writes that a refusal depends on, which satisfies INV-R3. */
  #write(token: string, previous: Receipt, request: BulkRequest): Promise<BulkAnswer> {
    const { batches, clock } = this.#deps
    const { effects, written, ...answer } = this.#evaluate(request.puts)
    const receipt: Receipt = {
      call: request.call,
      ...withWritten(previous, request.base, written),
      indexBytes: withIndexBytes(previous, batches.table, effects),
    }
    const expires = request.releases ? clock.now() + 2 * CALL_WINDOW_MS : request.keepUntil
    const batch = batches.addAll(effects, [
      { kind: 'token', token, request: JSON.stringify(receipt), expires, units: [] },
    ])
    return batches.after(batch, () => ({ ...answer, receipt, time: batches.time.last }))
  }

  #evaluate(puts: BulkPut[]): Evaluated {
    const { batches, locks } = this.#deps
    const result: Evaluated = { effects: [], written: [], refusals: [], postponed: [], units: 0 }
    const earlier = new Map<string, PendingRow>()
    let bytes = 0
    for (const { number, command } of puts) {
      const { key } = command
      if (bytes >= MAX_BYTES || (locks.size > 0 && locks.holder(key))) {
        result.postponed.push(number)
        continue
      }
      const name = key.toString('latin1')
      const row = batches.current(key, earlier.get(name) ?? batches.pending(key))
      if (command.kind === 'replace' && command.expected !== undefined) {
        const image = row.image()
        if (imageDigest(image?.json) !== command.expected) {
          result.refusals.push({ number, ...CHANGED, stored: image?.json })
          result.units += writeUnits(image?.size, undefined)
          bytes += image?.json.length ?? 0
          continue
        }
      }
      try {
        const { effect, outcome } = evaluate(batches.table, writeOf(command), row)
        result.written.push(number)
        result.units += Object.values(outcome.units.indexes).reduce((sum, units) => sum + units, outcome.units.table)
        if (!effect) continue
        earlier.set(name, { image: effect.image, batch: 0 })
        result.effects.push(effect)
        bytes += effectBytes(effect)
      } catch (error) {
        const refusal = refusalOf(error)
        result.refusals.push({ ...refusal, number })
        result.units += (error as { consumed?: number }).consumed ?? 0
        if (refusal.item) bytes += row.image()!.json.length
      }
    }
    return result
  }
}

function writeOf(command: BulkPut['command']): WriteCommand {
  if (command.kind === 'put') return command
  const { key, keyItem, item } = command
  return item ? { kind: 'put', key, item, size: itemSize(item), restored: true } : { kind: 'delete', key, keyItem }
}

function withIndexBytes({ indexBytes }: Receipt, { indexes }: TableSchema, effects: Effect[]): Receipt['indexBytes'] {
  if (indexes.length === 0) return indexBytes
  const locals = indexes.filter(({ kind }) => kind === 'LOCAL')
  const sums = new Map(indexBytes)
  for (const { image, local, global } of effects) {
    for (const { index, remove, put } of [...local, ...global]) {
      const { name } = typeof index === 'number' ? locals[index]! : indexes.find(({ id }) => id === index)!
      const bytes = (remove ? billedBytes(remove.size) : 0) + (put ? billedBytes((put.image ?? image!).size) : 0)
      sums.set(name, (sums.get(name) ?? 0) + bytes)
    }
  }
  return [...sums]
}
