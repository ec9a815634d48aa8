/** Runs one PartiQL statement. */

import { validation } from '../../../data/model/errors.ts'
import { bindStatement } from '../../../data/partiql/bind.ts'
import { operation } from '../../../gateway/operation.ts'
import { returnConsumedCapacity, returnValuesOnConditionCheckFailure } from '../../../gateway/shape/common.ts'
import { boolean, integer, string, structure } from '../../../gateway/shape/shape.ts'
import { consumedCapacity } from '../items/consumed.ts'
import { spliceList, spliceObject } from '../items/splice.ts'
import { statementWork } from '../items/work.ts'
import { MISPLACED_EXISTS, parameters, statement } from './common.ts'
import { singleStatement } from './permissions.ts'
import { answerSelect } from './select.ts'
import { performWrite, writeOf } from './write.ts'

export const executeStatement = operation({
  name: 'ExecuteStatement',
  kind: 'batch-write',
  input: structure({
    ReturnConsumedCapacity: returnConsumedCapacity,
    Statement: statement,
    Parameters: parameters,
    ConsistentRead: boolean(),
    NextToken: string({ min: 1, max: 32_768 }),
    Limit: integer({ min: 1 }),
    ReturnValuesOnConditionCheckFailure: returnValuesOnConditionCheckFailure,
  }),
  work: input => statementWork([input], 'select'),
  permissions: singleStatement,
  async handle(input, call) {
    const bound = bindStatement(input.Statement, input.Parameters)
    if (bound.kind === 'select') return answerSelect(call, bound, input)
    if (bound.kind === 'exists') throw validation(MISPLACED_EXISTS)
    if (input.NextToken !== undefined) throw validation('NextToken does not match request')
    const write = writeOf(call, bound, input.ReturnValuesOnConditionCheckFailure === 'ALL_OLD')
    const { attributes, units } = await performWrite(call, bound, write)
    return spliceObject({
      Items: spliceList(attributes === undefined ? [] : [attributes]),
      ConsumedCapacity: consumedCapacity(input.ReturnConsumedCapacity, bound.target.table, write.table, units),
    })
  },
})
