/** Sends signed requests to the API servers over HTTP or HTTPS. */

import { directAgent } from '../../server/base/network/proxy.ts'
import { operatorCredentials } from '../../server/gateway/access/accounts.ts'
import { type HttpResponse, jsonRequest, sendSigned, type TlsPaths } from '../../server/gateway/http/signed-client.ts'
import type { Credentials, OutgoingRequest } from '../../server/gateway/signing/sign.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { type Answer, type Api, ApiError } from './api.ts'

export type ApiOptions = {
  /** The URL of an API server or its Service. */
  endpoint: string
  region: string
  /** The metadata holds the operator's key. */
  metadata: Metadata
  tls?: TlsPaths
  /** This callback gets the `Date` header of each response, including refusals. */
  onDate?(date: string | undefined): void
}

type Response = { status: number; body: Answer; errorType: string | undefined }

const TIMEOUT_MS = 20_000
/** These errors concern the operator's key, which a server may not have seen yet, and not the request. */
const KEY_ERRORS = ['UnrecognizedClientException', 'InvalidSignatureException']

export function httpApi({ endpoint, region, metadata, tls, onDate }: ApiOptions): Api {
  let credentials: Credentials | undefined

  async function signAndSend(request: OutgoingRequest, service: string, account?: string): Promise<Response> {
    try {
      credentials ??= await operatorCredentials(metadata)
      const signer = { credentials, account, region, service, now: Date.now() }
      const transport = { agent: directAgent(endpoint), tls, signal: AbortSignal.timeout(TIMEOUT_MS) }
      const response = await sendSigned(request, signer, transport)
      onDate?.(response.headers.date)
      return parsed(response)
    } catch (error) {
      throw new ApiError('NoAnswer', `no server answers at ${request.url}: ${(error as Error).message}`)
    }
  }

  async function ask(request: OutgoingRequest, service: string, account?: string): Promise<Answer> {
    const response = await signAndSend(request, service, account)
    if (response.status < 300) return response.body
    const error = errorOf(response)
    if (!KEY_ERRORS.includes(error.code)) throw error
    credentials = undefined
    throw new ApiError('NoAnswer', `the server does not accept the operator's key: ${error.message}`)
  }

  return {
    call(operation, input, account) {
      const [service, version, target] = operation.includes('.')
        ? ['application-autoscaling', '1.1', operation]
        : ['dynamodb', '1.0', `DynamoDB_20120810.${operation}`]
      return ask(jsonRequest(endpoint, target, JSON.stringify(input), version), service, account)
    },
    mapping(method, id, input, account) {
      const url = `${endpoint}/2015-03-31/event-source-mappings/${id ?? ''}`
      const headers = { 'Content-Type': 'application/json' }
      return ask({ method, url, headers, body: input && JSON.stringify(input) }, 'lambda', account)
    },
    cluster: () =>
      ask({ method: 'GET', url: `${endpoint}/admin/cluster` }, 'dynamodb').catch((error: ApiError) => {
        if (error.code === 'EtcdUnavailable') throw error
        throw new ApiError('NoAnswer', `cannot read the cluster state: ${error.message}`)
      }),
  }
}

/** Throws if the body is not JSON, so that the error page of a proxy counts as no answer. */
function parsed({ status, headers, body }: HttpResponse): Response {
  const errorType = headers['x-amzn-errortype'] as string | undefined
  return { status, body: body.length === 0 ? undefined : JSON.parse(body.toString()), errorType }
}

function errorOf({ status, body, errorType }: Response): ApiError {
  const type: string = body?.__type ?? errorType ?? 'InternalServerError'
  return new ApiError(type.slice(type.indexOf('#') + 1), body?.message ?? body?.Message ?? `HTTP ${status}`)
}
