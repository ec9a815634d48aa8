/** Resolves the placeholders of a parsed update and checks its paths and operands. */
import { type AttributeType, typeOf } from '../model/item.ts'
import type { Path, SetValue, Update } from './bound.ts'
import { type Label, refusal } from './draft.ts'
import { checkOperators } from './limits.ts'
import { ADDABLE, repeatedOperand, SETS, wrongActionType, wrongType } from './operand-types.ts'
import { addPath, type Collision, emptyTree } from './path-tree.ts'
import { printPath, samePath } from './paths.ts'
import { checkOperandCounts, resolvePath, resolveValue, type Scope } from './scope.ts'
import type { ClauseSyntax, Parsed, SetSyntax } from './syntax.ts'

type Binding = { scope: Scope; label: Label | undefined }

/** Throws the first fault from the left, then an excess of operators, and then paths that collide. */
export function bindUpdate(scope: Scope, label: Label | undefined, parsed: Parsed<ClauseSyntax[]>): Update {
  checkOperandCounts(scope, label, parsed)
  const binding: Binding = { scope, label }
  const update: Update = { set: [], remove: [], add: [], delete: [] }
  const paths = parsed.root.map(clause => {
    const path = resolvePath(scope, label, clause.path)
    addClause(binding, update, clause, path)
    if (!clause.endsRepeatedSection) return path
    throw refusal(label, `The "${clause.section}" section can only be used once in an update expression;`)
  })
  checkOperators(label, parsed)
  checkCollisions(label, paths)
  return update
}

/** Refuses paths that overlap, then paths that conflict. */
export function checkCollisions(label: Label | undefined, paths: Path[]): void {
  if (paths.length === 1) return
  const tree = emptyTree<true>()
  let conflict: Collision | undefined
  for (const path of paths) {
    const collision = addPath(tree, path, true)
    if (collision?.kind === 'overlap') throw refusal(label, printCollision(collision))
    conflict ??= collision
  }
  if (conflict !== undefined) throw refusal(label, printCollision(conflict))
}

function printCollision({ kind, paths: [one, two] }: Collision): string {
  return (
    `Two document paths ${kind} with each other; must remove or rewrite one of these paths; ` +
    `path one: ${printPath(one)}, path two: ${printPath(two)}`
  )
}

function addClause(binding: Binding, update: Update, clause: ClauseSyntax, path: Path): void {
  if (clause.section === 'REMOVE') update.remove.push(path)
  else if (clause.section === 'SET') update.set.push({ path, value: bindValue(binding, clause.value) })
  else {
    const value = resolveValue(binding.scope, binding.label, clause.value)
    const allowed = clause.section === 'ADD' ? ADDABLE : SETS
    if (!allowed.includes(typeOf(value))) throw refusal(binding.label, wrongActionType(clause.section, value))
    update[clause.section === 'ADD' ? 'add' : 'delete'].push({ path, value })
  }
}

function bindValue(binding: Binding, syntax: SetSyntax): SetValue {
  if (syntax.kind === 'path') return { path: resolvePath(binding.scope, binding.label, syntax) }
  if (syntax.kind === 'value') return { value: resolveValue(binding.scope, binding.label, syntax) }
  if (syntax.kind === 'arithmetic') {
    const left = bindValue(binding, syntax.left)
    const right = bindValue(binding, syntax.right)
    checkTypes(binding, syntax.sign, 'N', left, right)
    return { sign: syntax.sign, left, right }
  }
  // The parser has already checked the function name and operand count.
  const [left, right] = syntax.operands.map(operand => bindValue(binding, operand)) as [SetValue, SetValue]
  if (syntax.name === 'if_not_exists') return bindDefault(binding, left, right)
  checkTypes(binding, 'list_append', 'L', left, right)
  return { append: [left, right] }
}

function bindDefault({ label }: Binding, first: SetValue, otherwise: SetValue): SetValue {
  if (!('path' in first)) {
    throw refusal(label, 'Operator or function requires a document path; operator or function: if_not_exists')
  }
  if ('path' in otherwise && samePath(first.path, otherwise.path)) {
    throw refusal(label, repeatedOperand('if_not_exists', first.path))
  }
  return { ifNotExists: first.path, otherwise }
}

function checkTypes({ label }: Binding, operator: string, wanted: AttributeType, ...values: SetValue[]): void {
  for (const value of values) {
    const type = 'value' in value ? typeOf(value.value) : resultType(value)
    if (type !== undefined && type !== wanted) throw refusal(label, wrongType(operator, type))
  }
}

/** Returns the type of a function or sum if it does not depend on the item. */
export function resultType(value: SetValue): 'L' | 'N' | undefined {
  if ('append' in value) return 'L'
  return 'sign' in value ? 'N' : undefined
}
