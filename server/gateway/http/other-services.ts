/**
 * Refuses calls of AWS services that Tavola does not have, in a form that the service's client can read. They arrive
 * when a program has one endpoint for all services. The signature tells which service was meant.
 */
import { readSignature } from '../signing/signature.ts'
import type { HttpRequest, Reply } from './message.ts'

/** These REST services use XML, and all others JSON. Only S3 sends its errors without an envelope. */
const S3 = /^s3(express|-outposts|-object-lambda)?$/
const REST_XML = new Set(['route53', 'cloudfront'])

const CODE = 'UnknownOperationException'
/** The query protocol has its own code for an unknown operation. */
const QUERY_CODE = 'InvalidAction'
/** Clients do not retry after this status. */
const STATUS = 400

/** Returns the service that a request is signed for. The name is safe to repeat in a reply. */
export function signingNameOf({ headers, url }: HttpRequest): string | undefined {
  try {
    return /^[\w.-]{1,64}$/.exec(readSignature(headers, url).scope.service)?.[0]
  } catch {
    return undefined
  }
}

/** The query protocol names its operation in a form or in the query string, not in a header. */
export function isQueryProtocol({ headers, url }: HttpRequest): boolean {
  if (headers['x-amz-target'] !== undefined) return false
  return /[?&]Action=/.test(url) || /^application\/x-www-form-urlencoded/i.test(headers['content-type'] ?? '')
}

/** Returns undefined unless the request is signed for another service. Ask only when no operation matches it. */
export function otherServiceReply(request: HttpRequest, id: string, served: Set<string>): Reply | undefined {
  const name = signingNameOf(request)
  if (name === undefined || served.has(name)) return undefined
  const message =
    `Tavola does not have the service ${name === 'monitoring' ? 'CloudWatch' : `'${name}'`}. ` +
    "It serves DynamoDB, DynamoDB Streams, STS, Application Auto Scaling and Lambda's event source mappings."
  return { status: STATUS, ...errorOf(request, name, message, id) }
}

function errorOf(request: HttpRequest, name: string, message: string, id: string): Omit<Reply, 'status'> {
  const { headers } = request
  const members = { __type: `com.amazon.coral.service#${CODE}`, message }
  // Clients of services that have left the query protocol still expect its code.
  const queryError = headers['x-amzn-query-mode'] ? ['x-amzn-query-error', `${QUERY_CODE};Sender`] : []
  if (headers['smithy-protocol'] === 'rpc-v2-cbor')
    return {
      type: 'application/cbor',
      body: cborOf(members),
      headers: ['smithy-protocol', 'rpc-v2-cbor', ...queryError],
    }

  const details = (code: string) => `<Code>${code}</Code><Message>${message}</Message>`
  const xml = (body: string) => ({ type: 'text/xml', body })
  if (S3.test(name)) return xml(`<Error>${details(CODE)}<RequestId>${id}</RequestId></Error>`)
  if (name === 'ec2')
    return xml(
      `<Response><Errors><Error>${details(QUERY_CODE)}</Error></Errors><RequestID>${id}</RequestID></Response>`,
    )
  if (REST_XML.has(name) || isQueryProtocol(request)) {
    const error = `<Error><Type>Sender</Type>${details(REST_XML.has(name) ? CODE : QUERY_CODE)}</Error>`
    return xml(`<ErrorResponse>${error}<RequestId>${id}</RequestId></ErrorResponse>`)
  }

  const type = /^application\/x-amz-json-1\.[01]/.exec(headers['content-type'] ?? '')?.[0] ?? 'application/json'
  return { type, body: JSON.stringify(members), headers: ['x-amzn-ErrorType', CODE, ...queryError] }
}

/** Encodes a map of fewer than 24 texts, each shorter than 256 bytes (RFC 8949). */
function cborOf(members: Record<string, string>): Buffer {
  const entries = Object.entries(members)
  const texts = entries.flat().flatMap(text => {
    const bytes = Buffer.from(text)
    return [Buffer.from(bytes.length < 24 ? [0x60 + bytes.length] : [0x78, bytes.length]), bytes]
  })
  return Buffer.concat([Buffer.of(0xa0 + entries.length), ...texts])
}
