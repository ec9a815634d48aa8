/**
 * Evaluates a write on the leader against the row as all earlier writes leave it, and produces the new item image.
 * Evaluation is synchronous and has no side effects.
 */

import { billedSize, writeUnits } from '../../data/capacity/units.ts'
import { compileCondition } from '../../data/expression/condition.ts'
import { applyUpdate, createsItem, updatedAttributes } from '../../data/expression/update.ts'
import { refusals } from '../../data/model/error-texts.ts'
import { DynamoError, dynamo } from '../../data/model/errors.ts'
import type { Item } from '../../data/model/item.ts'
import { parseJson, printItem } from '../../data/model/json.ts'
import { indexKeyProblem } from '../../data/model/key.ts'
import type { TableSchema } from '../../data/model/schema.ts'
import { withSortedSets } from '../../data/model/sets.ts'
import { itemSize } from '../../data/model/size.ts'
import { checkItemSize } from '../../data/model/value.ts'
import type { Image } from '../store/rows.ts'
import { mark } from './changes.ts'
import type { CheckCommand, ReturnValues, WriteCommand, WriteOutcome, WriteUnits } from './command.ts'
import type { Effect } from './entry.ts'
import { indexEffects, type StoredItem } from './indexes.ts'

/** Gives lazy access to the existing row, because many puts need only its size. */
export interface CurrentRow {
  /** Returns undefined if there is no item. */
  size(): number | undefined
  image(): Image | undefined
}

/** Without `effect` the write changes nothing. */
export type Evaluation = { effect: Effect | undefined; outcome: WriteOutcome }

const SMALL_ITEM = 2048

type Put = Extract<WriteCommand, { kind: 'put' }>
type Update = Extract<WriteCommand, { kind: 'update' }>
type Delete = Extract<WriteCommand, { kind: 'delete' }>

/** Errors: ConditionalCheckFailedException, and ValidationExceptions that depend on the stored item. */
export function evaluate(table: TableSchema, command: WriteCommand | CheckCommand, current: CurrentRow): Evaluation {
  switch (command.kind) {
    case 'put':
      return evaluatePut(table, command, current)
    case 'update':
      return evaluateUpdate(table, command, current)
    case 'delete':
      return evaluateDelete(table, command, current)
    case 'check':
      return evaluateCheck(table, command, current)
  }
}

function evaluatePut(table: TableSchema, command: Put, current: CurrentRow): Evaluation {
  if (!command.restored) checkIndexKeys(table, command.item, 'put')
  // Small items are spared the search for long lists.
  const json = command.size > SMALL_ITEM ? printItem(command.item) : JSON.stringify(command.item)
  const given: StoredItem = { json, size: command.size, item: command.item }
  // A restored table is compared with its source byte by byte.
  const after = command.restored ? given : sorted(given)
  if (!command.condition && table.indexes.length === 0 && command.returnValues !== 'ALL_OLD') {
    return blindPut(table, command.key, after, current)
  }
  const before = stored(current.image())
  checkCondition(table, command, before)
  return change(table, command, before, after)
}

/** Evaluates an unconditional put without parsing the old item. This is the hot path. */
function blindPut(table: TableSchema, key: Buffer, after: StoredItem, current: CurrentRow): Evaluation {
  // A stream record needs the old image, not only its size.
  const old = table.stream && current.image()
  const before = table.stream ? old?.size : current.size()
  const effect: Effect = { key, image: { json: after.json, size: after.size }, before, local: [], global: [] }
  if (table.stream || table.timeToLive !== undefined) mark(table, effect, old, after)
  return { effect, outcome: { units: { table: writeUnits(before, after.size), indexes: {} } } }
}

function evaluateUpdate(table: TableSchema, command: Update, current: CurrentRow): Evaluation {
  const before = stored(current.image())
  checkCondition(table, command, before)
  const { update } = command
  if (!before && update && !createsItem(update)) return unchanged(table, command, before)
  const item = updated(table, command, before)
  const after = sorted({ json: JSON.stringify(item), size: itemSize(item), item })
  checkItemSize(after.size, refusals.updateTooLarge)
  checkIndexKeys(table, item, 'update', before?.item)
  if (before && before.json === after.json) return repeated(table, command, before)
  return change(table, command, before, after)
}

/** An update that fails on the stored item, for example on a path or a sum, costs as much as a failed condition. */
function updated(table: TableSchema, { update, keyItem }: Update, before: StoredItem | undefined): Item {
  const item = before?.item ?? keyItem
  try {
    return update ? applyUpdate(update, item, before !== undefined) : item
  } catch (error) {
    if (error instanceof DynamoError) error.consumed = tableUnits(table, before)
    throw error
  }
}

function evaluateDelete(table: TableSchema, command: Delete, current: CurrentRow): Evaluation {
  const before = stored(current.image())
  checkCondition(table, command, before)
  return before ? change(table, command, before, undefined) : repeated(table, command, before)
}

function evaluateCheck(table: TableSchema, command: CheckCommand, current: CurrentRow): Evaluation {
  const before = stored(current.image())
  checkCondition(table, command, before)
  return { effect: undefined, outcome: { units: { table: tableUnits(table, before), indexes: {} } } }
}

/** Returns the effect of replacing `before` with an already evaluated `image`. An undefined image deletes the row. */
export function imageEffect(
  table: TableSchema,
  key: Uint8Array,
  before: Image | undefined,
  image: Image | undefined,
): Effect {
  return imageChange(table, key, before, image).effect
}

/** Works like `imageEffect`, and also returns the write units. */
export function imageChange(
  table: TableSchema,
  key: Uint8Array,
  before: Image | undefined,
  image: Image | undefined,
): { effect: Effect; units: WriteUnits } {
  const old = stored(before)
  const now = stored(image)
  const { local, global, units, vectorBytes } = indexEffects(table, old, now)
  return {
    effect: mark(table, { key, image, before: before?.size, local, global }, old, now),
    units: { table: tableUnits(table, old, now), indexes: units, vectorBytes },
  }
}

function change(
  table: TableSchema,
  command: WriteCommand,
  before: StoredItem | undefined,
  after: StoredItem | undefined,
): Evaluation {
  const { local, global, units, vectorBytes, localBytes } = indexEffects(table, before, after)
  if (localBytes > 0) checkSizeWithRows(command, after!.size + localBytes)
  const image = after && { json: after.json, size: after.size }
  return {
    effect: mark(table, { key: command.key, image, before: before?.size, local, global }, before, after),
    outcome: {
      attributes: returned(command, before, after),
      units: { table: tableUnits(table, before, after), indexes: units, ...(vectorBytes && { vectorBytes }) },
    },
  }
}

function unchanged(table: TableSchema, command: WriteCommand, before: StoredItem | undefined): Evaluation {
  const units = { table: tableUnits(table, before), indexes: {} }
  return { effect: undefined, outcome: { attributes: returned(command, before, before), units } }
}

/** A write that leaves the item as it is must still win against earlier writes in other regions (INV-W1). */
function repeated(table: TableSchema, command: WriteCommand, before: StoredItem | undefined): Evaluation {
  const evaluation = unchanged(table, command, before)
  if (!table.replica) return evaluation
  const image = before && { json: before.json, size: before.size }
  return { ...evaluation, effect: { key: command.key, image, before: before?.size, local: [], global: [] } }
}

function tableUnits({ indexes }: TableSchema, before: StoredItem | undefined, after?: StoredItem): number {
  return writeUnits(billedSize(indexes, before), billedSize(indexes, after))
}

function stored(image: Image | undefined): StoredItem | undefined {
  return image && { json: image.json, size: image.size, item: parseJson<Item>(image.json) }
}

/** Sorts the sets here instead of in the request, because the stored fingerprint of a client token covers their order. */
function sorted(given: StoredItem): StoredItem {
  const json = withSortedSets(given.json)
  return json === given.json ? given : stored({ json, size: given.size })!
}

function checkCondition(
  table: TableSchema,
  command: WriteCommand | CheckCommand,
  before: StoredItem | undefined,
): void {
  if (!command.condition || compileCondition(command.condition)(before?.item)) return
  const members = command.returnOnFailure && before ? { Item: sorted(before).item } : undefined
  const refusal = dynamo('ConditionalCheckFailedException', 'The conditional request failed', members)
  refusal.consumed = tableUnits(table, before)
  throw refusal
}

/** Validates index keys. An item whose key was already invalid when the index was created may still be updated. */
function checkIndexKeys(table: TableSchema, item: Item, origin: 'put' | 'update', before?: Item): void {
  for (const index of table.indexes) {
    const problem = indexKeyProblem(index, item, origin)
    if (problem && !(before && indexKeyProblem(index, before, origin))) throw problem
  }
}

/** Limits the total size of an item and its local index rows. Restored items may predate this limit and are exempt. */
function checkSizeWithRows(command: WriteCommand, size: number): void {
  if (command.kind === 'put' && command.restored) return
  checkItemSize(size, command.kind === 'update' ? refusals.updateTooLarge : refusals.itemTooLarge)
}

/** Returns the attributes that `returnValues` selects, as JSON text. */
function returned(
  command: WriteCommand,
  before: StoredItem | undefined,
  after: StoredItem | undefined,
): string | undefined {
  const wanted: ReturnValues = command.returnValues ?? 'NONE'
  if (wanted === 'NONE') return undefined
  if (wanted === 'ALL_OLD') return before?.json
  if (wanted === 'ALL_NEW') return after?.json
  const side = wanted === 'UPDATED_OLD' ? before : after
  if (command.kind !== 'update' || !command.update || !side) return undefined
  const attributes = updatedAttributes(command.update, side.item)
  return Object.keys(attributes).length > 0 ? JSON.stringify(attributes) : undefined
}
