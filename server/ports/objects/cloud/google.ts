/**
 * Sends requests to Google Cloud Storage. The SDK is loaded on first use. Only its transport is used, because its
 * methods for files cannot be cancelled, and upload with a fixed boundary that the bytes of an item could contain.
 */
import { createPrivateKey, randomUUID } from 'node:crypto'
import type { Storage } from '../../../../stores/google.ts'
import { isGoogleBucketName } from './bucket-names.ts'
import { currentClient, requireLibraries } from './clients.ts'
import { type Address, type CloudService, type Failure, failureOf, ServiceError } from './service.ts'

export type GoogleOptions = {
  /** It defaults to the public service. */
  endpoint?: string
  /** The folder with the file of a service account's key. Without that file, the SDK finds its own credentials. */
  keys?: string
}

type Request = Parameters<Storage['storageTransport']['makeRequest']>[0] & { url: string; compress?: boolean }
type Listing = { kind?: string; nextPageToken?: string; items?: { name: string; size?: string; generation: string }[] }

const KEY_FILE = 'key.json'
const SCOPE = 'https://www.googleapis.com/auth/devstorage.read_write'

/** Errors: FatalError. */
export function googleService({ endpoint, keys }: GoogleOptions): CloudService {
  requireLibraries('Google Cloud Storage', { '@google-cloud/storage': 9, 'google-auth-library': 11 })
  const client = currentClient({ option: '--gcs-keys', folder: keys, name: KEY_FILE }, key => connect(endpoint, key))
  /** `missing` is the meaning of the status 404, unless the response blames the bucket. */
  const send = async <T>(missing: Failure, request: Request) => {
    const { apiEndpoint, storageTransport } = await client()
    const url = apiEndpoint + request.url
    return storageTransport.makeRequest<T>({ ...request, url }).catch(error => fail(error, url, missing))
  }

  return {
    isBucketName: isGoogleBucketName,

    brokenRule: name =>
      Buffer.byteLength(name) > 1024 || /[\r\n]|^\.well-known\/acme-challenge\//.test(name)
        ? 'must have at most 1,024 bytes and no line break, and must not be in .well-known/acme-challenge/'
        : undefined,

    async put({ bucket, name }, bytes, md5, signal) {
      const [boundary, md5Hash] = [randomUUID(), md5.toString('base64')]
      const part = (type: string) => `--${boundary}\r\nContent-Type: ${type}\r\n\r\n`
      const head = `${part('application/json')}${JSON.stringify({ name, md5Hash })}\r\n${part('application/octet-stream')}`
      const { data } = await send<{ name?: string }>('no-bucket', {
        method: 'POST',
        url: `/upload/storage/v1/b/${bucket}/o`,
        queryParameters: { uploadType: 'multipart' },
        headers: { 'Content-Type': `multipart/related; boundary=${boundary}` },
        body: Buffer.concat([Buffer.from(head), bytes, Buffer.from(`\r\n--${boundary}--\r\n`)]),
        responseType: 'json',
        signal,
      })
      if (data?.name !== name) throw new Error(`the response does not confirm the upload of ${name}`)
    },

    async get(address, resumption, signal) {
      const { data, headers, status } = await send<AsyncIterable<Buffer>>('no-object', {
        url: pathOf(address),
        queryParameters: { alt: 'media', ifGenerationMatch: resumption?.version },
        // An object with the encoding gzip must arrive as it is stored, so neither side may decompress it.
        headers: { 'Accept-Encoding': 'gzip', ...(resumption && { Range: `bytes=${resumption.from}-` }) },
        compress: false,
        responseType: 'stream',
        signal,
      })
      const size = headers.get('x-goog-stored-content-length') ?? headers.get('content-length')
      return {
        body: data,
        version: headers.get('x-goog-generation') ?? '',
        isPartial: status === 206,
        size: size === null ? undefined : Number(size),
        // A composite object has no MD5 hash.
        md5: /\bmd5=([^,\s]+)/.exec(headers.get('x-goog-hash') ?? '')?.[1],
      }
    },

    async list({ bucket, prefix, token, limit }, signal) {
      const fields = 'kind,nextPageToken,items(name,size,generation)'
      const { data } = await send<Listing>('no-bucket', {
        url: `/storage/v1/b/${bucket}/o`,
        queryParameters: { prefix, pageToken: token, maxResults: limit, fields },
        responseType: 'json',
        signal,
      })
      if (data?.kind !== 'storage#objects') throw new Error('the response is not a list of objects')
      const entries = (data.items ?? []).map(({ name, size = 0, generation }) => ({
        name,
        size: Number(size),
        etag: generation,
      }))
      return { entries, next: data.nextPageToken || undefined }
    },

    async delete(address, signal) {
      await send('no-object', { method: 'DELETE', url: pathOf(address), signal })
    },
  }
}

function pathOf({ bucket, name }: Address): string {
  return `/storage/v1/b/${bucket}/o/${encodeURIComponent(name)}`
}

async function connect(apiEndpoint: string | undefined, key: string | undefined): Promise<Storage> {
  const account = key === undefined ? undefined : serviceAccountIn(key)
  const { gcpMetadata, JWT, Storage } = await import('../../../../stores/google.ts')
  const storage = new Storage({
    apiEndpoint,
    useAuthWithCustomEndpoint: true,
    authClient: account && new JWT({ ...account, scopes: SCOPE }),
    // Objects belong to no project. Without an ID, the SDK would search for one.
    projectId: 'unused',
    retryOptions: { autoRetry: false },
  })
  // The metadata server can be late in a new pod, and both the client and the process would remember its absence. So
  // the credentials are looked for here, where a failure drops the client.
  await storage.storageTransport.authClient.getClient().catch(({ message }: Error) => {
    gcpMetadata.resetIsAvailableCache()
    throw new ServiceError('passing', `no access token was issued: ${message}`)
  })
  return storage
}

function serviceAccountIn(text: string) {
  try {
    const {
      client_email: email,
      private_key: key,
      private_key_id: keyId,
      universe_domain: universeDomain,
    } = JSON.parse(text)
    createPrivateKey(key)
    if (typeof email === 'string') return { email, key, keyId, universeDomain }
  } catch {
    // The parser's error is dropped, because its message could quote the key.
  }
  throw new ServiceError(
    'refused',
    `the file ${KEY_FILE} must be JSON with a service account's client_email and private_key`,
  )
}

type SdkError = Error & { config?: { url?: URL }; response?: { status: number }; errors?: { reason?: string }[] }

function fail({ config, response, errors, message }: SdkError, url: string, missing: Failure): never {
  const status = response?.status
  const text = [status, message].filter(Boolean).join(' ')
  // The status of a request for a token says nothing about the object.
  if (!String(config?.url).startsWith(new URL(url).href))
    throw new ServiceError(failureOf(status), `no access token was issued: ${text}`)
  if (status === 404) throw new ServiceError(/bucket does not exist/i.test(message) ? 'no-bucket' : missing, text)
  if (status === 412) throw new ServiceError('changed', text)
  if (status === 400 && /\bMD5\b/.test(message)) throw new ServiceError('passing', text)
  const isThrottled = errors?.some(({ reason }) => /rateLimitExceeded/i.test(reason ?? ''))
  throw new ServiceError(isThrottled ? 'throttled' : failureOf(status), text)
}
