/** Converts the unquoted values in a policy of the credentials file exactly, or refuses them. */

import { isMapping, Unquoted } from '../../../base/files/yaml.ts'
import { quote } from '../../../data/policy/context.ts'
import { exactNumber } from '../../../data/policy/numbers.ts'

/** A valid policy has seven levels. An alias can make one endless. */
const MAX_DEPTH = 16
/** This is more than the largest valid policy has. Aliases can multiply the values of a small file. */
const MAX_VALUES = 20_000
const BOOLEAN_KEYS = /:(SecureTransport|FullTableScan|MultiFactorAuthPresent|\w+AWSService)$/i

/** Returns the policy as plain data. Errors: an Error that names the field. */
export function exactPolicy(policy: unknown, field: string): unknown {
  let count = 0
  function convert(value: unknown, path: string[], depth: number): unknown {
    if (depth > MAX_DEPTH || ++count > MAX_VALUES) throw new Error(`${field} is too large or nested too deeply`)
    if (Array.isArray(value)) return value.map(element => convert(element, path, depth + 1))
    if (isMapping(value))
      return Object.fromEntries(
        Object.entries(value).map(([name, member]) => [name, convert(member, [...path, name], depth + 1)]),
      )
    if (!(value instanceof Unquoted)) return value
    const [, member, operator = '', key = ''] = path
    const exact = member === 'Condition' ? conditionValue(value, operator, key) : value.text
    if (exact !== undefined) return exact
    throw new Error(
      `${field} gives ${quote(key)} the value ${value.text}, which has several meanings. Put it in quotes`,
    )
  }
  return convert(policy, [], 0)
}

/** Returns undefined if the spelling and the value would match different requests, as `007` and `7` do. */
function conditionValue(given: Unquoted, operator: string, key: string): string | undefined {
  const { text, value } = given
  if (given.isVerbatim) return text
  if (typeof value === 'boolean')
    return /Bool|Null|IgnoreCase/.test(operator) || BOOLEAN_KEYS.test(key) ? String(value) : undefined
  if (typeof value !== 'number' || given.mayBeGrouped) return undefined
  const exact = String(/^0[xo]/.test(text) ? BigInt(text) : exactNumber(text, value))
  return exact === text || /Numeric|Date/.test(operator) ? exact : undefined
}
