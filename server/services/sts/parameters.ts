/** STS uses AWS's query protocol: form parameters in, XML out. */
import { type DynamoError, service } from '../../data/model/errors.ts'

export type XmlMembers = { [name: string]: string | XmlMembers | undefined }

const NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/'
const MAX_BODY_BYTES = 131_072

/** STS has its own codes and statuses for the errors of authentication and authorization. */
const TRANSLATIONS: Record<string, [code: string, status: number]> = {
  MissingAuthenticationTokenException: ['MissingAuthenticationToken', 403],
  IncompleteSignatureException: ['IncompleteSignature', 400],
  InvalidSignatureException: ['SignatureDoesNotMatch', 403],
  UnrecognizedClientException: ['InvalidClientTokenId', 403],
  ExpiredTokenException: ['ExpiredToken', 403],
  ExpiredIdentityToken: ['ExpiredTokenException', 400],
  AccessDeniedException: ['AccessDenied', 403],
  InternalServerError: ['InternalFailure', 500],
}

export function resultXml(action: string, result: XmlMembers, requestId: string): string {
  return document(`${action}Response`, { [`${action}Result`]: result, ResponseMetadata: { RequestId: requestId } })
}

export function errorXml(error: DynamoError, requestId: string): { status: number; body: string } {
  const [Code, status] = TRANSLATIONS[error.code] ?? [error.code, error.status]
  const details = { Type: status < 500 ? 'Sender' : 'Receiver', Code, Message: error.message }
  return { status, body: document('ErrorResponse', { Error: details, RequestId: requestId }) }
}

function document(root: string, members: XmlMembers): string {
  return `<${root} xmlns="${NAMESPACE}">${content(members)}</${root}>\n`
}

function content(value: string | XmlMembers): string {
  if (typeof value === 'string')
    return value
      .replaceAll('&', '&amp;')
      .replaceAll('<', '&lt;')
      .replaceAll('>', '&gt;')
      .replaceAll(/[\p{Cc}\ufffe\uffff]/gu, ' ')
  return Object.entries(value)
    .map(([name, member]) => (member === undefined ? '' : `<${name}>${content(member)}</${name}>`))
    .join('')
}

export function validationError(message: string): DynamoError {
  return service('ValidationError', message)
}

export type TextRule = { min: number; max: number; pattern?: string }

/** The parameters of a request. All methods throw ValidationError, without quoting the value, which may be a token. */
export class Parameters {
  readonly #values: Map<string, string>

  constructor(url: string, body: Buffer | string) {
    if (body.length > MAX_BODY_BYTES) throw validationError(`The request is larger than ${MAX_BODY_BYTES} bytes.`)
    this.#values = new Map(new URLSearchParams(`${url.replace(/^[^?]*/, '')}&${body}`))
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
