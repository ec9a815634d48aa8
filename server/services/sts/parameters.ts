/** Checks the parameters of STS's operations, with STS's own errors. */
import { type DynamoError, service } from '../../data/model/errors.ts'

export function validationError(message: string): DynamoError {
  return service('ValidationError', message)
}

export type TextRule = { min: number; max: number; pattern?: string }

/** The parameters of a request. All methods throw ValidationError, without quoting the value, which may be a token. */
export class Parameters {
  readonly #values: Map<string, string>

  constructor(values: object) {
    this.#values = new Map(Object.entries(values))
  }

  get(name: string): string | undefined {
    return this.#values.get(name)
  }

  optional(name: string, { min, max, pattern }: TextRule): string | undefined {
    const value = this.get(name)
    if (value === undefined) return undefined
    checkRange(name, 'length', value.length, min, max)
    if (pattern && !new RegExp(`^${pattern}$`).test(value))
      throw violation(name, `satisfy regular expression pattern: ${pattern}`)
    return value
  }

  required(name: string, rule: TextRule): string {
    const value = this.optional(name, rule)
    if (value === undefined) throw violation(name, 'not be null')
    return value
  }

  integer(name: string, min: number, max: number): number | undefined {
    const text = this.optional(name, { min: 1, max: 10, pattern: '-?\\d+' })
    if (text === undefined) return undefined
    checkRange(name, 'value', Number(text), min, max)
    return Number(text)
  }
}

function checkRange(name: string, what: string, value: number, min: number, max: number): void {
  if (value < min) throw violation(name, `have ${what} greater than or equal to ${min}`)
  if (value > max) throw violation(name, `have ${what} less than or equal to ${max}`)
}

function violation(name: string, rule: string): DynamoError {
  const member = name[0]!.toLowerCase() + name.slice(1)
  return validationError(
    `1 validation error detected: Value at '${member}' failed to satisfy constraint: Member must ${rule}`,
  )
}
