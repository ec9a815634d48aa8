/** Binds parameters to a statement. The result uses the same conditions and updates as expressions do. */

import type { Condition, Update } from '../expression/bound.ts'
import { bindCondition } from '../expression/condition-binder.ts'
import { SETS } from '../expression/operand-types.ts'
import type { Scope } from '../expression/scope.ts'
import { bindUpdate, checkCollisions } from '../expression/update-binder.ts'
import { inParameter, reworded } from '../model/error-texts.ts'
import { validation } from '../model/errors.ts'
import { type AttributeValue, type Item, setOwn, typeOf } from '../model/item.ts'
import { validateItemToWrite, validateValue } from '../model/value.ts'
import { statementOf } from './statement.ts'
import type { OrderTerm, Returning, Selected, Statement, StatementTarget, Template } from './syntax.ts'

/** A bound SELECT. It returns whole items if `selected` is undefined. */
export type Select = {
  kind: 'select'
  target: StatementTarget
  selected: Selected[] | undefined
  where: Condition | undefined
  order: OrderTerm[]
}
export type Exists = { kind: 'exists'; target: StatementTarget; where: Condition | undefined }
/** A bound INSERT. `size` is the item's size in bytes. */
export type Insert = { kind: 'insert'; target: StatementTarget; item: Item; size: number }
export type UpdateStatement = {
  kind: 'update'
  target: StatementTarget
  update: Update
  where: Condition | undefined
  returning: Returning | undefined
}
export type Delete = {
  kind: 'delete'
  target: StatementTarget
  where: Condition | undefined
  returning: Returning | undefined
}

export type Write = Insert | UpdateStatement | Delete
export type BoundStatement = Select | Exists | Write

/**
 * Runs all checks that need no table. Numbers among the parameters are normalised in place.
 * Errors: ValidationException.
 */
export function bindStatement(text: string, parameters: AttributeValue[] = []): BoundStatement {
  return reworded('PartiQL', () => bind(statementOf(text), parameters))
}

/** Errors: ValidationException if a parameter is not a valid attribute value. */
export function checkParameters(parameters: AttributeValue[] = []): void {
  reworded('PartiQL', () => {
    try {
      for (const parameter of parameters) validateValue(parameter)
    } catch (error) {
      throw inParameter(error)
    }
  })
}

function bind(statement: Statement, parameters: AttributeValue[]): BoundStatement {
  if (parameters.length !== statement.parameters) {
    throw validation("Number of parameters in request and statement don't match.")
  }
  checkParameters(parameters)
  const { action, constants, sets } = statement
  if (action.kind === 'insert') {
    const item = instantiate(action.item, parameters)
    return { kind: 'insert', target: action.target, item, size: validateItemToWrite(item) }
  }
  const scope: Scope = { names: {}, values: instantiate(constants, parameters), count: constants.size, used: new Set() }
  const where = action.where && bindCondition(scope, undefined, { root: action.where, references: [] })
  if (action.kind !== 'update') return { ...action, where }
  // SET_ADD accepts only sets, although the ADD action that implements it also accepts numbers.
  for (const [name, refusal] of sets) if (!SETS.includes(typeOf(scope.values[name]!))) throw validation(refusal)
  const { kind, target, clauses, returning } = action
  // Unlike an update expression, a statement names the later of two colliding paths first.
  checkCollisions(undefined, clauses.root.map(({ path }) => path.elements).reverse())
  return { kind, target, update: bindUpdate(scope, undefined, clauses), where, returning }
}

function instantiate(templates: Map<string, Template>, parameters: AttributeValue[]): Item {
  const values: Item = {}
  for (const [name, template] of templates) {
    setOwn(values, name, template.kind === 'constant' ? template.value : parameters[template.number]!)
  }
  return values
}
