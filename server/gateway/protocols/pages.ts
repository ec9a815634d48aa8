/** Tavola's own GET requests. The path names the operation, and the query parameters are its input. */
import { DynamoError } from '../../data/model/errors.ts'
import { queryParameters } from '../http/json.ts'
import { isGetOrHead, NOT_FOUND, pathOf } from '../http/message.ts'
import type { Protocol } from '../protocol.ts'
import { DYNAMODB_JSON, textOf } from './aws-json.ts'

const JSON_TYPE = 'application/json'

/** The pages about one account's tables. They are signed and refused like DynamoDB's operations. */
export const TABLE_PAGES: Protocol = {
  ...DYNAMODB_JSON,
  claims: undefined,
  decline: undefined,
  router(operations) {
    const paths = new Map(operations.map(operation => [operation.http!.path, operation]))
    return request => (request.method === 'GET' ? paths.get(pathOf(request.url)) : undefined)
  },
  parse: ({ request }) => queryParameters(request.url),
}

/** `/metrics` and the pages under `/admin/`. Their clients are not AWS SDKs, and expect the usual HTTP statuses. */
export const ADMIN_PAGES: Protocol = {
  ...TABLE_PAGES,
  claims: (request, path) =>
    isGetOrHead(request) &&
    request.headers['x-amz-target'] === undefined &&
    (path === '/metrics' || path.startsWith('/admin/')),
  router: operations => request => operations.find(({ http }) => http!.path === pathOf(request.url)),
  decline: ({ operation }) => (operation ? undefined : NOT_FOUND),
  isUnmetered: true,
  reply: ({ operation }, answer) => ({ status: 200, type: operation!.http!.type ?? JSON_TYPE, body: textOf(answer) }),
  refusal(_, error, cause) {
    if (!(cause instanceof DynamoError))
      return { status: 503, type: 'text/plain', body: `${(cause as Error).message}\n` }
    const isRefusal = error.status === 400 && error.code !== 'ValidationException'
    return { status: isRefusal ? 403 : error.status, type: JSON_TYPE, body: error.toBody() }
  },
}
