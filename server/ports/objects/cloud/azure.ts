/** Sends requests to Azure Blob Storage. The SDK is loaded on first use. */
import type { BlobServiceClient } from '../../../../stores/azure.ts'
import { isContainerName } from './bucket-names.ts'
import { currentClient, requireLibraries } from './clients.ts'
import { type CloudService, type Failure, failureOf, ServiceError } from './service.ts'

export type AzureOptions = {
  account: string
  /** It defaults to the account's address in the public cloud. */
  endpoint?: string
  /** The folder with the file of the account's key. Without that file, the SDK finds its own credentials. */
  keys?: string
}

type Container = ReturnType<BlobServiceClient['getContainerClient']>

const KEY_FILE = 'AZURE_STORAGE_KEY'
const FAILURES = new Map<unknown, Failure>([
  ['BlobNotFound', 'no-object'],
  ['ContainerNotFound', 'no-bucket'],
  ['ConditionNotMet', 'changed'],
  ['Md5Mismatch', 'passing'],
])

/** Errors: FatalError. */
export function azureService({ account, endpoint, keys }: AzureOptions): CloudService {
  requireLibraries('Azure Blob Storage', { '@azure/storage-blob': 12, '@azure/identity': 4 })
  const client = currentClient({ option: '--azure-keys', folder: keys, name: KEY_FILE }, async key => {
    if (key !== undefined && !/^[A-Za-z0-9+/]+={0,2}$/.test(key.trim()))
      throw new ServiceError('refused', `the file ${KEY_FILE} must contain only the account's key, in base64`)
    const sdk = await import('../../../../stores/azure.ts')
    const credential = key ? new sdk.StorageSharedKeyCredential(account, key.trim()) : new sdk.DefaultAzureCredential()
    const url = endpoint ?? `https://${account}.blob.core.windows.net`
    return new sdk.BlobServiceClient(url, credential, { retryOptions: { maxTries: 1 } })
  })
  const send = async <T>(bucket: string, request: (container: Container) => Promise<T>): Promise<T> =>
    request((await client()).getContainerClient(bucket)).catch(fail)

  return {
    isBucketName: isContainerName,

    brokenRule(name) {
      if (name.length > 1024 || name.split('/').length > 254)
        return 'must have at most 1,024 characters and 254 segments'
      // Azure may refuse such a name, or take it for another one.
      if (/[\\\p{Cc}]|\.(\/|$)|(^|\/)\//u.test(name))
        return 'must have no backslash, control character, empty segment or segment that ends with a dot'
      return undefined
    },

    async put({ bucket, name }, bytes, blobContentMD5, abortSignal) {
      const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
      // A single Put Blob request is atomic, and leaves no uncommitted blocks behind.
      const options = { blobHTTPHeaders: { blobContentMD5 }, abortSignal }
      await send(bucket, container => container.getBlockBlobClient(name).upload(body, body.length, options))
    },

    async get({ bucket, name }, resumption, abortSignal) {
      const options = { conditions: { ifMatch: resumption?.version }, maxRetryRequests: 0, abortSignal }
      const blob = await send(bucket, container =>
        container.getBlobClient(name).download(resumption?.from, undefined, options),
      )
      return {
        body: blob.readableStreamBody as AsyncIterable<Buffer>,
        version: blob.etag!,
        isPartial: blob.contentRange?.startsWith(`bytes ${resumption?.from}-`) === true,
        size: blob.contentLength,
        md5: blob.contentMD5?.length ? Buffer.from(blob.contentMD5).toString('base64') : undefined,
      }
    },

    list: ({ bucket, prefix, token, limit }, abortSignal) =>
      send(bucket, async container => {
        const blobs = container.listBlobsFlat({ prefix, includeMetadata: true, abortSignal })
        const page = await blobs.byPage({ continuationToken: token, maxPageSize: limit }).next()
        if (page.done) throw new Error('the SDK returned no page')
        const entries = page.value.segment.blobItems
          // An account with a hierarchical namespace also lists its directories.
          .filter(({ metadata }) => !Object.entries(metadata ?? {}).some(isFolderMark))
          .map(({ name, properties }) => ({
            name,
            size: properties.contentLength!,
            etag: properties.etag.replaceAll('"', ''),
          }))
        return { entries, next: page.value.continuationToken || undefined }
      }),

    async delete({ bucket, name }, abortSignal) {
      await send(bucket, container => container.getBlobClient(name).delete({ deleteSnapshots: 'include', abortSignal }))
    },
  }
}

/** Azure ignores the case of the names of metadata. */
function isFolderMark([name, value]: [string, unknown]): boolean {
  return name.toLowerCase() === 'hdi_isfolder' && String(value).toLowerCase() === 'true'
}

type SdkError = Error & { statusCode?: number; code?: string; details?: { errorCode?: string } }

function fail({ statusCode, code, details, message }: SdkError): never {
  const reason = details?.errorCode ?? code
  const text = [statusCode, reason, message.replace(/\s+/g, ' ')].filter(Boolean).join(' ')
  throw new ServiceError(FAILURES.get(reason) ?? failureOf(statusCode), text)
}
