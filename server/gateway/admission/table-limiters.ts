/** The limiters of a table and its global indexes, for one version of its record and of its account's quotas. */

import type { CapacityLedger } from '../../data/capacity/ledger.ts'
import { CapacityLimiter } from '../../data/capacity/limiter.ts'
import {
  DEFAULT_TABLE_UNITS,
  keyRangeOf,
  onDemandLimit,
  provisionedLimit,
  steadyLimit,
} from '../../data/capacity/limits.ts'
import { writeUnits } from '../../data/capacity/units.ts'
import { hashKey } from '../../data/codec/hash.ts'
import { hashOfRow } from '../../data/codec/key.ts'
import { accountOf } from '../../data/model/account.ts'
import { getOwn } from '../../data/model/item.ts'
import type { GlobalIndexRecord, TableRecord } from '../../data/model/table.ts'
import { type Access, limitExceeded, type Throttled } from '../../data/model/throttling.ts'
import type { CheckCommand, WriteCommand, WriteUnits } from '../../engine/partition/command.ts'
import type { Quotas } from './quota-record.ts'

type Command = WriteCommand | CheckCommand
type IndexLimiters = Record<Access, CapacityLimiter> & { index: GlobalIndexRecord }

/** Only this much of an index key is hashed. Valid partition keys are no longer. */
const hashed = Buffer.alloc(2048)

export class TableLimiters {
  readonly table: TableRecord
  readonly quotas: Quotas
  readonly read: CapacityLimiter
  readonly write: CapacityLimiter
  /** The limiters of global indexes by name. Vector indexes have none, nor has one that is being built or deleted. */
  readonly indexes = new Map<string, IndexLimiters>()

  constructor(ledger: CapacityLedger, table: TableRecord, quotas: Quotas, burstSeconds: number) {
    this.table = table
    this.quotas = quotas
    const limiter = (subject: TableRecord | GlobalIndexRecord, access: Access) =>
      this.#limiter(ledger, subject, access, burstSeconds)
    this.read = limiter(table, 'read')
    this.write = limiter(table, 'write')
    for (const index of table.globalIndexes) {
      if (index.vector || index.status === 'CREATING' || index.status === 'DELETING') continue
      this.indexes.set(index.name, { index, read: limiter(index, 'read'), write: limiter(index, 'write') })
    }
  }

  /** As in DynamoDB, an index without credit refuses every write to its table, even one that would not change it. */
  writeRefusal(now: number, command: Command, units: number): Throttled | undefined {
    const cause = this.write.check(now, rangeOfKey(command.key), units)
    if (cause) return limitExceeded(cause, 'write', this.table)
    if (this.indexes.size === 0 || command.kind === 'check') return undefined
    for (const { index, write } of this.indexes.values()) {
      const cause = write.check(now, rangeInIndex(index, command), units)
      if (cause) return limitExceeded(cause, 'write', this.table, index.id)
    }
    return undefined
  }

  /** Charges what a write has cost its indexes. Local indexes use the table's capacity. */
  chargeIndexes(command: Command, { indexes }: WriteUnits): void {
    for (const name in indexes) {
      const units = getOwn(indexes, name)!
      const limiters = this.indexes.get(name)
      if (limiters) limiters.write.charge(rangeInIndex(limiters.index, command), units)
      else if (this.table.localIndexes.some(index => index.name === name))
        this.write.charge(rangeOfKey(command.key), units)
    }
  }

  #limiter(
    ledger: CapacityLedger,
    subject: TableRecord | GlobalIndexRecord,
    access: Access,
    burstSeconds: number,
  ): CapacityLimiter {
    const { table, quotas } = this
    // A restored table may have the index ids of its source.
    const id = subject === table ? `${table.id}/${access}` : `${table.id}/${subject.id}/${access}`
    if (table.billingMode === 'PROVISIONED')
      return new CapacityLimiter(ledger, {
        id,
        access,
        limit: provisionedLimit(subject.throughput[access], burstSeconds),
      })
    const limit = onDemandLimit(subject, access, quotas.tableUnits ?? DEFAULT_TABLE_UNITS)
    const rate = access === 'read' ? quotas.readUnits : quotas.writeUnits
    const account =
      rate === undefined
        ? undefined
        : { id: `${accountOf(table)}/${access}`, limit: steadyLimit('account-quota', rate) }
    return new CapacityLimiter(ledger, { id: `${id}/on-demand`, access, limit, account })
  }
}

export function rangeOfKey(key: Buffer): number {
  return keyRangeOf(hashOfRow(key))
}

/** Returns the least that a write costs its table. */
export function leastUnits(command: Command): number {
  return command.kind === 'put' ? writeUnits(undefined, command.size) : 1
}

/** Returns the index's key range for a write, if the request itself shows the index's partition key. */
function rangeInIndex({ keySchema }: GlobalIndexRecord, command: Command): number | undefined {
  const item = command.kind === 'put' ? command.item : command.keyItem
  let length = 0
  for (const { AttributeName, KeyType } of keySchema) {
    if (KeyType !== 'HASH') continue
    const value = getOwn(item, AttributeName)
    const text = value?.S ?? value?.N ?? value?.B
    if (text === undefined) return undefined
    length += hashed.write(text, length)
  }
  return keyRangeOf(hashKey(hashed, 0, length))
}
