/** Formats names and values for statements and for expressions. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { AttributeValue } from '../../../server/data/model/item.ts'
import { isKeyword } from '../../../server/data/partiql/keywords.ts'

export type Path = [string, ...(string | number)[]]

/** Collects the parameters of a statement while its text is generated. */
export type Writer = { random: Random; parameters: AttributeValue[] }

export function writer(random: Random): Writer {
  return { random, parameters: [] }
}

export function statementName(w: Writer, name: string): string {
  const bare = /^[A-Za-z_]\w*$/.test(name) && !isKeyword(name)
  return bare && w.random.chance(0.6) ? name : `"${name.replaceAll('"', '""')}"`
}

export function statementPath(w: Writer, [first, ...rest]: Path): string {
  const steps = rest.map(step => (typeof step === 'number' ? `[${step}]` : memberStep(w, step)))
  return statementName(w, first) + steps.join('')
}

function memberStep(w: Writer, name: string): string {
  return w.random.chance(0.2) ? `['${name.replaceAll("'", "''")}']` : `.${statementName(w, name)}`
}

/** A keyword, in any case. */
export function word(w: Writer, text: string): string {
  return w.random.weighted([
    [6, text],
    [1, text.toLowerCase()],
    [1, text[0] + text.slice(1).toLowerCase()],
  ])
}

/** Formats a value as a literal or a parameter. A document cannot contain parameters. */
export function statementValue(w: Writer, value: AttributeValue): string {
  if (isPlain(value) && w.random.chance(0.6)) return literal(w, value)
  w.parameters.push(value)
  return '?'
}

function literal(w: Writer, value: AttributeValue): string {
  const text = (string: string) => `'${string.replaceAll("'", "''")}'`
  if (value.S !== undefined) return text(value.S)
  if (value.N !== undefined) return w.random.chance(0.9) || /[.-]/.test(value.N) ? value.N : `${value.N}.0e0`
  if (value.BOOL !== undefined) return word(w, String(value.BOOL).toUpperCase())
  if (value.NULL !== undefined) return word(w, 'NULL')
  if (value.SS) return `<<${value.SS.map(text).join(', ')}>>`
  if (value.NS) return `<<${value.NS.join(',')}>>`
  if (value.L) return `[${value.L.map(element => literal(w, element)).join(', ')}]`
  const members = Object.entries(value.M!).map(([name, member]) => `${text(name)}: ${literal(w, member)}`)
  return `{${members.join(', ')}}`
}

/** Binary has no literals, and neither have empty sets. */
function isPlain({ B, BS, SS, NS, L, M }: AttributeValue): boolean {
  if (L || M) return Object.values(L ?? M!).every(isPlain)
  return B === undefined && BS === undefined && SS?.length !== 0 && NS?.length !== 0
}

/** Collects ExpressionAttributeNames and ExpressionAttributeValues. */
export type Placeholders = { names: Record<string, string>; values: Record<string, AttributeValue> }

export function placeholders(): Placeholders {
  return { names: {}, values: {} }
}

export function expressionPath(p: Placeholders, path: Path): string {
  return path
    .map((step, i) => {
      if (typeof step === 'number') return `[${step}]`
      const name = Object.keys(p.names).find(key => p.names[key] === step) ?? `#n${Object.keys(p.names).length}`
      p.names[name] = step
      return i === 0 ? name : `.${name}`
    })
    .join('')
}

export function expressionValue(p: Placeholders, value: AttributeValue): string {
  const name = `:v${Object.keys(p.values).length}`
  p.values[name] = structuredClone(value)
  return name
}

/** The members that carry the placeholders; none may be empty. */
export function placeholderMembers({ names, values }: Placeholders): object {
  return {
    ExpressionAttributeNames: Object.keys(names).length > 0 ? names : undefined,
    ExpressionAttributeValues: Object.keys(values).length > 0 ? values : undefined,
  }
}
