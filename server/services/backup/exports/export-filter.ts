/** Selects the items and attributes of a filtered export. */
import { hashOfRow, rowKey } from '../../../data/codec/key.ts'
import { type KeyRange, queryRange } from '../../../data/codec/range.ts'
import { bindExpressions } from '../../../data/expression/bind.ts'
import { compileCondition } from '../../../data/expression/condition.ts'
import { resolveKeyCondition } from '../../../data/expression/key-condition.ts'
import { compileProjection } from '../../../data/expression/projection.ts'
import type { Item } from '../../../data/model/item.ts'
import type { KeySchema } from '../../../data/model/schema.ts'
import type { PartitionSlice } from '../../../data/model/table.ts'

/** The member of ExportTableToPointInTime, as on the wire. */
export type FilterSpecification = {
  KeyConditionExpression?: string
  FilterExpression?: string
  ProjectionExpression?: string
  ExpressionAttributeNames?: Record<string, string>
  ExpressionAttributeValues?: Item
}

export class ExportFilter {
  /** This is undefined if whole items are exported. */
  readonly project: ((item: Item) => Item) | undefined
  readonly #key: KeySchema
  readonly #keys: KeyRange | undefined
  readonly #passes: ((item: Item) => boolean) | undefined

  /** The specification must be valid for the key. */
  constructor(specification: FilterSpecification, key: KeySchema) {
    const { keyCondition, filter, projection } = bindExpressions(structuredClone(specification), 'stored')
    const resolved = keyCondition && resolveKeyCondition(keyCondition, key)
    this.#key = key
    this.#keys = resolved && queryRange(resolved.hash, resolved.range, key)
    this.#passes = filter && compileCondition(filter)
    this.project = projection && compileProjection(projection)
  }

  /** Tells whether a partition has to be read. A key condition selects a single hash. */
  reads({ from, to }: PartitionSlice): boolean {
    if (!this.#keys) return true
    const hash = hashOfRow(this.#keys.from)
    return hash >= from && hash < to
  }

  matches(item: Item): boolean {
    if (this.#keys) {
      const key = rowKey(this.#key, item)
      if (key.compare(this.#keys.from) < 0 || key.compare(this.#keys.to) >= 0) return false
    }
    return this.#passes?.(item) ?? true
  }
}
