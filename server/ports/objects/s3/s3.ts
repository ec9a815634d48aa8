/** Stores objects in S3 or a compatible server. The SDK is loaded on first use. */
import { hash } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import type { Readable } from 'node:stream'
import type { SecureContext } from 'node:tls'
import type { S3Client, S3ServiceException } from '@aws-sdk/client-s3'
import { sdkAgents } from '../../../base/network/proxy.ts'
import {
  BucketDenied,
  type BucketKey,
  BucketMissing,
  type Buckets,
  NameRefused,
  type ObjectEntry,
  ObjectMissing,
  type ObjectStore,
} from '../objects.ts'
import type { S3Keys } from './access-files.ts'

export type S3Options = {
  /** The endpoint is undefined for AWS. */
  endpoint?: string
  region: string
  /** The number of times that a request is sent before it fails. */
  attempts?: number
  /** These certificates in PEM are trusted besides the usual ones. */
  ca?: string
  /** This is called for every request. Without it, the SDK finds its own credentials. */
  keys?: () => Promise<S3Keys>
}

/** Without timeouts, a stalled server would block a job forever. */
const TIMEOUTS = { connectionTimeout: 10_000, socketTimeout: 30_000 }
/** With the SDK's backoff, these attempts outlast a restart of the server. */
const ATTEMPTS = 10

const WRONG_REGION = /^(AuthorizationHeaderMalformed|IllegalLocationConstraintException|InvalidRegion)$/
/** S3 also uses status 400 for errors that pass, such as RequestTimeout, so the permanent ones are listed by name. */
const PERMANENT = /^(InvalidRequest|InvalidArgument|InvalidBucketName|KMS\.(Disabled|NotFound)Exception)$/

type Loaded = {
  sdk: typeof import('@aws-sdk/client-s3')
  client: S3Client
  /** These request options abort a call when the connection is closed. */
  requestOptions: { abortSignal: AbortSignal }
}

/** A lazily created client that several stores share. */
export class S3Connection {
  readonly #options: S3Options
  readonly #closed = new AbortController()
  #loaded: Promise<Loaded> | undefined

  constructor(options: S3Options) {
    this.#options = options
    // Every pending call adds a listener.
    setMaxListeners(0, this.#closed.signal)
  }

  load(): Promise<Loaded> {
    this.#loaded ??= import('@aws-sdk/client-s3').then(async sdk => {
      const { endpoint, region, ca, keys, attempts = ATTEMPTS } = this.#options
      // Compatible servers often lack virtual-hosted buckets and the newer checksums.
      const client = new sdk.S3Client({
        region,
        ...(endpoint !== undefined && { endpoint, forcePathStyle: true }),
        requestChecksumCalculation: 'WHEN_REQUIRED',
        responseChecksumValidation: 'WHEN_REQUIRED',
        requestHandler: { ...TIMEOUTS, ...sdkAgents(TIMEOUTS.socketTimeout, ca ? await trusting(ca) : undefined) },
        // The SDK caches credentials until they expire, so these are marked as expired to have them read for every
        // request.
        ...(keys && { credentials: async () => ({ ...(await keys()), expiration: new Date(0) }) }),
        maxAttempts: attempts,
        // AWS_ENDPOINT_URL usually points at Tavola itself.
        ignoreConfiguredEndpointUrls: true,
      })
      return { sdk, client, requestOptions: { abortSignal: this.#closed.signal } }
    })
    return this.#loaded
  }

  /** Fails pending and future calls. */
  async close(): Promise<void> {
    this.#closed.abort()
    if (this.#loaded) (await this.#loaded).client.destroy()
  }
}

async function trusting(ca: string): Promise<SecureContext> {
  const tls = await import('node:tls')
  return tls.createSecureContext({ ca: [...tls.getCACertificates(), ca] })
}

export class S3ObjectStore implements ObjectStore {
  readonly supportsKms = true
  readonly #connection: S3Connection
  readonly #bucket: string
  readonly #prefix: string
  readonly #owner: string | undefined

  /** `prefix` is empty or ends with a slash. */
  constructor(connection: S3Connection, bucket: string, prefix: string, owner?: string) {
    this.#connection = connection
    this.#bucket = bucket
    this.#prefix = prefix
    this.#owner = owner
  }

  async put(name: string, bytes: Uint8Array, kms?: BucketKey, repeated?: () => void): Promise<void> {
    // A server or proxy that normalizes paths would store such an object in another bucket.
    if (/(^|\/)\.\.?(\/|$)/.test(name)) throw new NameRefused(`${name} must not contain the segments . or ..`)
    const { sdk, client, requestOptions } = await this.#connection.load()
    // Buckets with Object Lock refuse writes without a checksum.
    const ContentMD5 = hash('md5', bytes, 'base64')
    const command = new sdk.PutObjectCommand({
      ...this.#at(name),
      Body: bytes,
      ContentLength: bytes.length,
      ContentMD5,
      ...(kms && { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: kms.keyId }),
    })
    const { $metadata } = await client.send(command, requestOptions).catch(error => {
      throw toPortError(error, this.#bucket)
    })
    if ($metadata.attempts !== 1) repeated?.()
  }

  async *get(name: string): AsyncGenerator<Uint8Array> {
    const { sdk, client, requestOptions } = await this.#connection.load()
    let read = 0
    let version: string | undefined
    while (true) {
      const from = read
      try {
        const rest = from > 0 ? { Range: `bytes=${from}-`, IfMatch: version } : {}
        const { Body, ETag, $metadata } = await client.send(
          new sdk.GetObjectCommand({ ...this.#at(name), ...rest }),
          requestOptions,
        )
        const body = Body as Readable
        if (from > 0 && ($metadata.httpStatusCode !== 206 || ETag !== version)) {
          body.destroy()
          throw new Error(`the server did not continue the interrupted download of ${name}`)
        }
        version = ETag
        for await (const piece of body) {
          read += piece.length
          yield piece
        }
        return
      } catch (error) {
        // A slow reader can outlast the connection, so the download resumes if it made progress.
        if (read > from) continue
        const isMissing = (error as Error).name === 'NoSuchKey'
        throw isMissing ? new ObjectMissing(`there is no object ${name}`) : toPortError(error, this.#bucket)
      }
    }
  }

  async *list(prefix: string): AsyncGenerator<ObjectEntry> {
    const { sdk, client, requestOptions } = await this.#connection.load()
    const request = { Bucket: this.#bucket, Prefix: this.#prefix + prefix, ExpectedBucketOwner: this.#owner }
    let ContinuationToken: string | undefined
    try {
      // A page can be short or empty. The SDK's paginator is not used, because it would take a truncated page without a
      // token for the last page.
      do {
        const page = await client.send(new sdk.ListObjectsV2Command({ ...request, ContinuationToken }), requestOptions)
        if (page.IsTruncated && (page.NextContinuationToken || ContinuationToken) === ContinuationToken)
          throw new Error(
            `the listing of the bucket ${this.#bucket} is incomplete, and the server does not continue it`,
          )
        ContinuationToken = page.NextContinuationToken
        for (const { Key, Size = 0, ETag, LastModified } of page.Contents ?? []) {
          // Servers that are backed by plain files may list no ETag.
          const etag = ETag?.replaceAll('"', '') || `${Size}-${LastModified?.getTime()}`
          yield { name: Key!.slice(this.#prefix.length), size: Size, etag }
        }
      } while (ContinuationToken)
    } catch (error) {
      throw toPortError(error, this.#bucket)
    }
  }

  async delete(name: string): Promise<void> {
    const { sdk, client, requestOptions } = await this.#connection.load()
    await client.send(new sdk.DeleteObjectCommand(this.#at(name)), requestOptions).catch(error => {
      // Google Cloud Storage answers 404 for a missing object.
      if (error.name === 'NoSuchKey') return
      throw toPortError(error, this.#bucket)
    })
  }

  #at(name: string): { Bucket: string; Key: string; ExpectedBucketOwner?: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name, ExpectedBucketOwner: this.#owner }
  }
}

export class S3Buckets implements Buckets {
  readonly #connection: S3Connection

  constructor(connection: S3Connection) {
    this.#connection = connection
  }

  async open(bucket: string, owner?: string): Promise<ObjectStore | undefined> {
    const { sdk, client, requestOptions } = await this.#connection.load()
    try {
      await client.send(new sdk.HeadBucketCommand({ Bucket: bucket }), requestOptions)
    } catch (error) {
      const status = statusOf(error)
      if (status === 404) return undefined
      // HeadBucket needs s3:ListBucket, which an export does not, and its refusals have no text. So a refusal is left
      // to the first real request.
      if (status === undefined || status >= 500) throw error
    }
    return new S3ObjectStore(this.#connection, bucket, '', owner)
  }
}

/** Converts the refusals of S3 to the errors of the port. Jobs retry all other errors. */
function toPortError(error: unknown, bucket: string): unknown {
  const status = statusOf(error)
  const { name, message } = error as Error
  if (name === 'NoSuchBucket') return new BucketMissing(`the bucket ${bucket} does not exist`)
  if (name === 'KeyTooLongError') return new NameRefused(message)
  if (status === 403) return new BucketDenied(`access to the bucket ${bucket} is denied: ${message}`)
  if (status === 301 || status === 307 || WRONG_REGION.test(name))
    return new BucketDenied(`the bucket ${bucket} is in another region; correct --s3-region: ${message}`)
  if (PERMANENT.test(name)) return new BucketDenied(`the bucket ${bucket} refuses the request: ${message}`)
  return error
}

function statusOf(error: unknown): number | undefined {
  return (error as Partial<S3ServiceException>).$metadata?.httpStatusCode
}
