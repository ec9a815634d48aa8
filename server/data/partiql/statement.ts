/**
 * The second stage: translates a parse tree into a statement, and refuses by name what DynamoDB does not support.
 * The first fault wins. The order is the table, the other clauses, WHERE, and the values that are written.
 */
import type { Path } from '../expression/bound.ts'
import { remember } from '../expression/cache.ts'
import { DynamoError } from '../model/errors.ts'
import { conditionOf } from './conditions.ts'
import { StatementFault } from './faults.ts'
import { type Token, tokenize } from './lexer.ts'
import { membersOf, templateOf } from './literals.ts'
import { parse } from './parser.ts'
import { nameOf, pathOf } from './paths.ts'
import type { Action, OrderTerm, Selected, Statement, StatementTarget, Where } from './syntax.ts'
import { positioned, type Translation } from './translation.ts'
import type { SelectTree, Term, Tree } from './tree.ts'
import { clauseOf } from './updates.ts'

const TABLE = /^(?:arn:|[\w.-]{3,255}$)/
const INVALID_TABLE =
  "Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', '-', '_', '.'."

const statements = remember<undefined, Statement>((_, text) => translate(text))

/** Parses and translates a text, or returns the cached result. Errors: ValidationException. */
export function statementOf(text: string): Statement {
  return statements(undefined, text)
}

/** Returns the first fault that the text of a statement has, together with its place. */
export function syntaxError(text: string): { message: string; token: Token } | undefined {
  try {
    translate(text)
    return undefined
  } catch (error) {
    if (!(error instanceof DynamoError)) throw error
    return { message: error.message, token: error instanceof StatementFault ? error.token : tokenize(text)[0]! }
  }
}

function translate(text: string): Statement {
  const { tree, parameters } = parse(text)
  const translation: Translation = { text, constants: new Map(), sets: [], operators: 0, splits: 0 }
  const action = actionOf(translation, tree)
  return { action, constants: translation.constants, sets: translation.sets, parameters }
}

function actionOf(translation: Translation, tree: Tree): Action {
  const target = targetOf(translation, tree)
  switch (tree.kind) {
    case 'select':
    case 'exists':
      return selectOf(translation, tree, target)
    case 'insert':
      return { kind: 'insert', target, item: membersOf(tree.item, value => templateOf(translation, value)) }
    case 'update': {
      const where = whereOf(translation, tree.where)
      translation.operators = 0
      const root = tree.changes.map(change => clauseOf(translation, change))
      return { kind: 'update', target, clauses: { root, references: [] }, where, returning: tree.returning }
    }
    case 'delete': {
      const { returning } = tree
      if (returning && (returning.of !== 'ALL' || returning.state !== 'OLD')) {
        const message =
          `Invalid returning clause: RETURNING ${returning.of} ${returning.state} *. ` +
          'Only RETURNING ALL OLD * is allowed in DELETE statements.'
        throw new StatementFault(tokenize(translation.text).findLast(isReturning)!, message)
      }
      return { kind: 'delete', target, where: whereOf(translation, tree.where), returning }
    }
  }
}

function isReturning({ kind, text }: Token): boolean {
  return kind === 'name' && text.toUpperCase() === 'RETURNING'
}

function targetOf(translation: Translation, { kind, source }: Tree): StatementTarget {
  refuseAlias(source.alias)
  const [table, index] = source.names.map(nameOf) as [string, string?]
  const [first, , third] = source.names as [Token, Token?, Token?]
  if (third) throw new StatementFault(third, 'A path may contain at most 2 components in the FROM clause')
  if (!TABLE.test(table)) throw new StatementFault(first, INVALID_TABLE)
  if (index === undefined || kind === 'select' || kind === 'exists') return { table, index }
  if (kind !== 'insert') throw new StatementFault(first, 'This operation is not supported on an index')
  const message = 'FROM clause may only contain a single table name in data manipulation statements'
  throw positioned(translation, first, message)
}

function refuseAlias(alias: Token | undefined): void {
  if (alias !== undefined) throw new StatementFault(alias, 'Aliasing is not supported')
}

function selectOf(translation: Translation, tree: SelectTree, target: StatementTarget): Action {
  for (const { alias } of tree.results ?? []) refuseAlias(alias)
  if (tree.limit) throw positioned(translation, tree.limit.token, 'Unsupported clause: LIMIT')
  const where = whereOf(translation, tree.where)
  // EXISTS ignores what is selected.
  if (tree.kind === 'exists') return { kind: 'exists', target, where }
  const selected =
    tree.results &&
    selectionOf(
      translation,
      tree.results.map(({ term }) => term),
    )
  return { kind: 'select', target, selected, where, order: tree.order.map(term => orderOf(translation, term)) }
}

function whereOf(translation: Translation, where: Term | undefined): Where {
  return where && conditionOf(translation, where)
}

function selectionOf(translation: Translation, terms: Term[]): Selected[] {
  const names = new Set<string>()
  return terms.map(term => {
    const path = pathOf(translation, term).elements
    const name = selectedName(path)
    if (names.has(name)) throw new StatementFault(term.token, `Duplicate identifiers in select clause: ${name}`)
    names.add(name)
    return { name, path }
  })
}

/** Returns the last name of the path with the indexes that follow it: `b` for `a.b`, `b[0]` for `a.b[0]`. */
function selectedName(path: Path): string {
  const last = path.findLastIndex(element => typeof element === 'string')
  const indexes = path.slice(last + 1).map(index => `[${index}]`)
  return path[last] + indexes.join('')
}

function orderOf(translation: Translation, { term, descending }: SelectTree['order'][number]): OrderTerm {
  if (term.kind === 'path' && term.steps.length === 0) return { attribute: nameOf(term.token), descending }
  const type = term.kind.toUpperCase()
  throw positioned(translation, term.token, `Argument to ORDER BY must be of type VariableReference. Type: ${type}`)
}
