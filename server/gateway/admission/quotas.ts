/** The quotas of all accounts, and the check of stored bytes. */

import type { Clock } from '../../base/clock.ts'
import type { Tables } from '../../cluster/state/database.ts'
import { type DynamoError, dynamo } from '../../data/model/errors.ts'
import { QUOTAS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { WatchedMap } from '../../ports/metadata/watched-map.ts'
import type { AdmissionOptions } from './options.ts'
import { parseQuotas, type Quotas } from './quota-record.ts'

/** A write starts a new measurement of its account's size if the last one is this old. */
const MEASURE_MS = 10_000

export type QuotasDeps = { metadata: Metadata; clock: Clock; tablesOf(account: string): Tables }

type Size = { bytes: number; measuredAt: number; quotas: Quotas; measuring?: Promise<void> }

export class AccountQuotas {
  readonly #deps: QuotasDeps
  readonly #defaults: Quotas
  readonly #records = new WatchedMap<Quotas>(QUOTAS, ({ value }) => ({ ...this.#defaults, ...parseQuotas(value) }))
  readonly #sizes = new Map<string, Size>()

  constructor(deps: QuotasDeps, options: AdmissionOptions) {
    this.#deps = deps
    this.#defaults = {
      tables: options.quotaTables,
      bytes: options.quotaBytes,
      readUnits: options.quotaReadUnits,
      writeUnits: options.quotaWriteUnits,
      tableUnits: options.quotaTableUnits,
    }
  }

  start(): Promise<void> {
    return this.#records.start(this.#deps.metadata)
  }

  stop(): void {
    this.#records.stop()
  }

  /** Returns the same object until the account's quotas change. */
  of(account: string): Quotas {
    return this.#records.get(account) ?? this.#defaults
  }

  /** Returns an error if the account was full at the last measurement. It never waits for a new one. */
  bytesRefusal(account: string): DynamoError | undefined {
    const quotas = this.of(account)
    if (quotas.bytes === undefined) return undefined
    const { bytes } = this.#sizeOf(account, quotas)
    if (bytes < quotas.bytes) return undefined
    return quotaExceeded(`The account stores ${bytes} bytes, and its quota is ${quotas.bytes}. Delete items or tables`)
  }

  /** Waits for a recent measurement. Errors: LimitExceededException if the account is full. */
  async checkBytes(account: string): Promise<void> {
    const quotas = this.of(account)
    if (quotas.bytes !== undefined) await this.#sizeOf(account, quotas).measuring
    const refusal = this.bytesRefusal(account)
    if (refusal) throw refusal
  }

  /** Waits for a recent measurement. */
  async bytesLeft(account: string): Promise<number> {
    const quotas = this.of(account)
    if (quotas.bytes === undefined) return Number.POSITIVE_INFINITY
    const size = this.#sizeOf(account, quotas)
    await size.measuring
    return quotas.bytes - size.bytes
  }

  #sizeOf(account: string, quotas: Quotas): Size {
    const { clock, tablesOf } = this.#deps
    const known = this.#sizes.get(account)
    if (known?.quotas === quotas && (known.measuring || clock.monotonic() - known.measuredAt < MEASURE_MS)) return known
    const size: Size = { bytes: known?.bytes ?? 0, measuredAt: 0, quotas }
    size.measuring = storedBytes(tablesOf(account)).then(bytes => {
      Object.assign(size, { bytes, measuredAt: clock.monotonic(), measuring: undefined })
    })
    this.#sizes.set(account, size)
    return size
  }
}

async function storedBytes(tables: Tables): Promise<number> {
  let total = 0
  for (const name of tables.list()) {
    const record = tables.find(name)
    if (record === undefined || record.status === 'DELETING') continue
    const { table, indexes } = await tables.statistics(record)
    for (const { bytes } of [table, ...Object.values(indexes)]) total += bytes
  }
  return total
}

export function quotaExceeded(problem: string): DynamoError {
  const message = `Subscriber limit exceeded: ${problem}, or ask an administrator to raise the quota.`
  return dynamo('LimitExceededException', message)
}
