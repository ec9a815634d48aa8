/** AWS's query protocol, as STS speaks it: form parameters in, XML out. */
import { service } from '../../data/model/errors.ts'
import { type HttpRequest, NOT_FOUND } from '../http/message.ts'
import { isQueryProtocol } from '../http/other-services.ts'
import type { Protocol } from '../protocol.ts'
import { jsonType } from './aws-json.ts'

export type XmlMembers = { [name: string]: string | XmlMembers | undefined }

const TYPE = 'text/xml'
const MAX_BODY_BYTES = 131_072

/** The protocol has its own codes and statuses for the errors of authentication and authorization. */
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

export function awsQuery(signingName: string, namespace: string, unknownOperation: string): Protocol {
  const document = (root: string, members: XmlMembers) =>
    `<${root} xmlns="${namespace}">${content(members)}</${root}>\n`
  return {
    signingName,
    claims: (request, path) =>
      path === '/' &&
      (request.method === 'GET' || (request.method === 'POST' && !jsonType(request))) &&
      isQueryProtocol(request),
    namesOperationInBody: true,
    router: operations => (request, body) => {
      const { Action } = parametersOf(request, body!)
      return operations.find(({ name }) => name === Action)
    },
    decline: ({ request, operation }, body) =>
      operation || 'Action' in parametersOf(request, body!) ? undefined : NOT_FOUND,
    unknown: () => service('InvalidAction', unknownOperation),
    parse: ({ request }, body) => parametersOf(request, body),
    reply({ operation, id }, answer) {
      const { name } = operation!
      const members = { [`${name}Result`]: answer as XmlMembers, ResponseMetadata: { RequestId: id } }
      return {
        status: 200,
        type: TYPE,
        body: document(`${name}Response`, members),
        headers: ['Cache-Control', 'no-store'],
      }
    },
    refusal({ id }, error) {
      const [Code, status] = TRANSLATIONS[error.code] ?? [error.code, error.status]
      const details = { Type: status < 500 ? 'Sender' : 'Receiver', Code, Message: error.message }
      return { status, type: TYPE, body: document('ErrorResponse', { Error: details, RequestId: id }) }
    },
  }
}

function parametersOf({ url }: HttpRequest, body: Buffer): Record<string, string> {
  if (body.length > MAX_BODY_BYTES)
    throw service('ValidationError', `The request is larger than ${MAX_BODY_BYTES} bytes.`)
  return Object.fromEntries(new URLSearchParams(`${url.replace(/^[^?]*/, '')}&${body}`))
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
