/** TransactWriteItems: up to 100 puts, updates, deletes and checks, in any tables, all of them or none. */

import type { TransactAction } from '../../../cluster/state/database.ts'
import { reasonsOf } from '../../../data/model/cancellation.ts'
import type { DynamoError } from '../../../data/model/errors.ts'
import type { Item } from '../../../data/model/item.ts'
import { operation } from '../../../gateway/operation.ts'
import { returnConsumedCapacity, returnItemCollectionMetrics } from '../../../gateway/shape/common.ts'
import { list, required, string, structure } from '../../../gateway/shape/shape.ts'
import { metricsByTable } from '../items/collection.ts'
import { transaction } from '../items/permissions.ts'
import { Slices } from '../items/slices.ts'
import { spliceObject } from '../items/splice.ts'
import { transactionWork } from '../items/work.ts'
import { findForData } from '../tables/find.ts'
import { bindAction, commandOf, emptyIndexKey, transactWriteItem } from './actions.ts'
import { checkAction, checkBytes, checkDistinct, MAX_ACTIONS, tableNamePath } from './check.ts'
import { fingerprintInSlices } from './fingerprint.ts'
import { writeAll } from './perform.ts'
import { transactCapacity } from './report.ts'

const EMPTY_ACTION = 'TransactWriteRequest should contain Delete or Put or Update or ConditionCheck'

const shape = structure({
  TransactItems: required(
    list(transactWriteItem, { min: 1, max: MAX_ACTIONS, maxFirst: true, emptyElement: EMPTY_ACTION }),
  ),
  ReturnConsumedCapacity: returnConsumedCapacity,
  ReturnItemCollectionMetrics: returnItemCollectionMetrics,
  ClientRequestToken: string({ min: 1, max: 36, maxFirst: true, inCodePoints: true }),
})

type Action = TransactAction & {
  /** The item of a Put, or the key of any other action. */
  item: Item
  /** The request fails with this error if the action's condition holds. */
  lateRefusal?: DynamoError
}

export const transactWriteItems = operation({
  name: 'TransactWriteItems',
  kind: 'batch-write',
  input: shape,
  work: transactionWork('write'),
  permissions: transaction('TransactWriteItems', 'write'),
  async handle({ TransactItems, ClientRequestToken, ReturnConsumedCapacity, ReturnItemCollectionMetrics }, call) {
    const slices = new Slices(call.database)
    const bound = await slices.map(TransactItems, bindAction, ({ bytes }) => bytes)
    checkBytes(bound.reduce((sum, { bytes }) => sum + bytes, 0))
    const tables = bound.map(({ given, kind }, i) => findForData(call, given, tableNamePath(i, kind)))
    const actions = bound.map((action, i): Action => {
      const table = tables[i]!
      const command = checkAction(i, bound.length, () => commandOf(action, table))
      const refusal = emptyIndexKey(action, table)
      const isLate = command.kind === 'update' && command.condition !== undefined
      return { table, item: action.item, command, ...(isLate ? { lateRefusal: refusal } : { refusal }) }
    })
    checkDistinct(actions.map(({ table, command }) => ({ table, key: command.key })))
    // With a token, the coordinator throws the refusal once it has claimed the token.
    if (ClientRequestToken === undefined) for (const { refusal } of actions) if (refusal) throw refusal
    // The fingerprint is stored with the token, and the options are compared separately.
    const options = `${ReturnConsumedCapacity ?? 'NONE'},${ReturnItemCollectionMetrics ?? 'NONE'}`
    const token =
      ClientRequestToken === undefined
        ? undefined
        : { token: ClientRequestToken, request: await fingerprintInSlices(slices, TransactItems), options }
    const { outcomes, replayed } = await writeAll(call, actions, token).catch(error => {
      throw lateRefusalOf(actions, error) ?? error
    })
    const actionUnits = outcomes.map(({ units }, i) => ({ given: bound[i]!.given, table: tables[i]!, units }))
    const written =
      ReturnItemCollectionMetrics === 'SIZE' ? actions.filter(({ command }) => command.kind !== 'check') : []
    return spliceObject({
      ItemCollectionMetrics: await metricsByTable(call.database, written),
      ConsumedCapacity: transactCapacity(call, ReturnConsumedCapacity, actionUnits, replayed ? 'Read' : 'Write'),
    })
  },
})

/** A partition finds an update invalid only after its condition has held. */
function lateRefusalOf(actions: Action[], error: unknown): DynamoError | undefined {
  const reasons = reasonsOf(error)
  return actions.find(({ lateRefusal }, i) => lateRefusal && reasons[i]?.Code === 'ValidationError')?.lateRefusal
}
