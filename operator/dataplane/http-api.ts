/** Sends signed requests to the API servers over HTTP or HTTPS. */

import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { text } from 'node:stream/consumers'
import { readPem } from '../../server/base/text-file.ts'
import { operatorCredentials } from '../../server/gateway/access/accounts.ts'
import { ACCOUNT_HEADER } from '../../server/gateway/access/records.ts'
import { type Credentials, type OutgoingRequest, signRequest } from '../../server/gateway/signing/sign.ts'
import type { Metadata } from '../../server/ports/metadata/metadata.ts'
import { type Answer, type Api, ApiError } from './api.ts'

/** The paths of PEM files. They are read for each request, so that renewals take effect. */
type TlsFiles = { ca?: string; cert?: string; key?: string }

export type ApiOptions = {
  /** The URL of an API server or its Service. */
  endpoint: string
  region: string
  /** The metadata holds the operator's key. */
  metadata: Metadata
  tls?: TlsFiles
}

type Response = { status: number; body: Answer; errorType: string | undefined }

const TIMEOUT_MS = 20_000
/** These errors concern the operator's key, which a server may not have seen yet, and not the request. */
const KEY_ERRORS = ['UnrecognizedClientException', 'InvalidSignatureException']

export function httpApi({ endpoint, region, metadata, tls = {} }: ApiOptions): Api {
  let credentials: Credentials | undefined

  async function signAndSend(request: OutgoingRequest, service: string, account?: string): Promise<Response> {
    try {
      credentials ??= await operatorCredentials(metadata)
      const headers = { ...request.headers, ...(account && { [ACCOUNT_HEADER]: account }) }
      const signed = signRequest({ ...request, headers }, { credentials, region, service, now: Date.now() })
      return await send({ ...request, headers: signed }, tls)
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
      const headers = { 'Content-Type': `application/x-amz-json-${version}`, 'X-Amz-Target': target }
      return ask({ method: 'POST', url: endpoint, headers, body: JSON.stringify(input) }, service, account)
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

async function send({ method, url, headers, body }: OutgoingRequest, tls: TlsFiles): Promise<Response> {
  const [ca, cert, key] = await Promise.all([tls.ca, tls.cert, tls.key].map(path => path && readPem(path)))
  const options = { method, headers, ca, cert, key, signal: AbortSignal.timeout(TIMEOUT_MS) }
  const protocol = url.startsWith('https:') ? https : http
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    protocol.request(url, options, resolve).on('error', reject).end(body)
  })
  const content = await text(response)
  const errorType = response.headers['x-amzn-errortype'] as string | undefined
  return { status: response.statusCode!, body: content === '' ? undefined : JSON.parse(content), errorType }
}

function errorOf({ status, body, errorType }: Response): ApiError {
  const type: string = body?.__type ?? errorType ?? 'InternalServerError'
  return new ApiError(type.slice(type.indexOf('#') + 1), body?.message ?? body?.Message ?? `HTTP ${status}`)
}
