/**
 * Browsers may call from any origin, as with DynamoDB, because requests carry signatures and not cookies. If signatures
 * are not required, page-guard.ts has refused foreign pages before.
 */
import type { HttpRequest } from './message.ts'

const EXPOSED = 'x-amzn-RequestId,x-amzn-ErrorType,x-amz-crc32,Date'
const PREFLIGHT_SECONDS = '172800'

/** Every response to a cross-origin request has these headers. Names and values alternate. */
export const ALLOW_ORIGIN = ['Access-Control-Allow-Origin', '*', 'Access-Control-Expose-Headers', EXPOSED]

export function isPreflight(request: HttpRequest): boolean {
  return request.method === 'OPTIONS' && request.headers.origin !== undefined
}

/** Allows whatever the browser asks for. */
export function preflightHeaders(request: HttpRequest): string[] {
  const { 'access-control-request-method': method, 'access-control-request-headers': names } = request.headers
  const headers = ['Access-Control-Max-Age', PREFLIGHT_SECONDS]
  if (method !== undefined) headers.push('Access-Control-Allow-Methods', method)
  if (names !== undefined) headers.push('Access-Control-Allow-Headers', names)
  return headers
}
