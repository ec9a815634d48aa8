/** The API client of the administrative commands. */

import { FatalError } from '../../base/fatal-error.ts'
import { parseJson } from '../../data/model/json.ts'
import { operatorCredentials } from '../../gateway/access/accounts.ts'
import { jsonRequest, refusalOf, sendSigned } from '../../gateway/http/signed-client.ts'
import type { Credentials, OutgoingRequest } from '../../gateway/signing/sign.ts'
import { KeyUnavailable } from '../../ports/encryption/errors.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'

const TIMEOUT_MS = 30_000
const KEY_ERRORS = ['UnrecognizedClientException', 'InvalidSignatureException']
const KEY_HINT =
  '\nSet AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key of this server, and --region to its region.'

export type ApiOptions = {
  api: string
  /** The file of the CA that signed the API's certificate. */
  apiCa?: string
  region: string
  /** The cluster certificate's files. It is presented to servers that require a client certificate. */
  tls?: { certificate: string; key: string }
}

/** Both methods reject with a FatalError that has the server's message. */
export type ApiClient = {
  /** `operation` is the name of a DynamoDB operation, or a whole `X-Amz-Target`. */
  call<T>(account: string | undefined, operation: string, input: object): Promise<T>
  get(account: string | undefined, path: string): Promise<string>
}

/** `keys` is a key, or the metadata that holds the administrator key. */
export function apiClient(options: ApiOptions, keys: Credentials | Pick<Metadata, 'get' | 'commit'>): ApiClient {
  const tls = { ca: options.apiCa, cert: options.tls?.certificate, key: options.tls?.key }
  const send = async (account: string | undefined, request: OutgoingRequest): Promise<string> => {
    const credentials = 'accessKeyId' in keys ? keys : await operatorCredentials(keys).catch(explainKey)
    const signer = { credentials, account, region: options.region, service: 'dynamodb', now: Date.now() }
    const response = await sendSigned(request, signer, { tls, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
      cause => {
        throw new FatalError(
          `The request to ${options.api} failed: ${cause.message}. Check --api and --api-ca, and that Tavola runs.`,
        )
      },
    )
    if (response.status === 200) return response.body.toString()
    const refusal = refusalOf(response)
    if (!refusal) throw new FatalError(`The API answered with HTTP status ${response.status}.`)
    const needsKey = 'accessKeyId' in keys && KEY_ERRORS.includes(refusal.code)
    throw new FatalError(`${refusal.code}: ${refusal.message}${needsKey ? KEY_HINT : ''}`)
  }
  return {
    async call(account, operation, input) {
      const target = operation.includes('.') ? operation : `DynamoDB_20120810.${operation}`
      return parseJson(await send(account, jsonRequest(options.api, target, JSON.stringify(input))))
    },
    get: (account, path) => send(account, { method: 'GET', url: new URL(path, options.api).href }),
  }
}

function explainKey(error: Error): never {
  if (!(error instanceof KeyUnavailable)) throw error
  throw new FatalError(
    `The administrator key in etcd cannot be decrypted: ${error.message}. Use the --encryption options of the API ` +
      'servers, or omit --etcd and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
  )
}
