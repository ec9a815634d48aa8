/** AWS's REST protocol with JSON bodies, as Lambda speaks it. The method and the path name the operation. */
import { service } from '../../data/model/errors.ts'
import { parseObjectInSteps, queryParameters } from '../http/json.ts'
import { signingNameOf } from '../http/other-services.ts'
import type { Protocol } from '../protocol.ts'
import type { JsonObject } from '../shape/scalar.ts'
import { textOf } from './aws-json.ts'

const TYPE = 'application/json'
/** These errors have the status 403, where DynamoDB uses 400. */
const FORBIDDEN = /^(AccessDenied|UnrecognizedClient|InvalidSignature|ExpiredToken)Exception$/

/** A request belongs to the service if its path matches `paths`, or if it is signed for it. */
export function restJson(signingName: string, paths: RegExp, unknownOperation: string): Protocol {
  return {
    signingName,
    claims: (request, path) =>
      paths.test(path) || ((request.method !== 'POST' || path !== '/') && signingNameOf(request) === signingName),
    router: operations => request =>
      operations.find(({ http }) => http!.method === request.method && request.url.match(http!.path)),
    unknown: () => service('UnknownOperationException', unknownOperation, 404),
    async parse({ request: { url }, operation, budget }, content) {
      const members = content.length === 0 ? {} : await parseObjectInSteps(content, budget)
      const labels = Object.entries(url.match(operation!.http!.path)!.groups ?? {})
      return {
        ...queryOf(url),
        ...members,
        ...Object.fromEntries(labels.map(([name, text]) => [name, unescaped(text)])),
      }
    },
    reply: ({ operation }, answer) => ({ status: operation!.http!.status ?? 200, type: TYPE, body: textOf(answer) }),
    refusal(_, { code, message, status }) {
      const text = message === '' ? code : message
      // Lambda's errors differ in how they spell this member, so both spellings are sent.
      const body = JSON.stringify({ Type: status >= 500 ? 'Service' : 'User', Message: text, message: text })
      return { status: FORBIDDEN.test(code) ? 403 : status, type: TYPE, body, headers: ['x-amzn-ErrorType', code] }
    },
  }
}

/** Two common parameters are not strings. */
function queryOf(url: string): JsonObject {
  const query = queryParameters(url)
  const { MaxItems } = query
  if (typeof MaxItems === 'string' && /^\d{1,9}$/.test(MaxItems)) query.MaxItems = Number(MaxItems)
  if ('tagKeys' in query) query.TagKeys = new URLSearchParams(url.slice(url.indexOf('?'))).getAll('tagKeys')
  return query
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
