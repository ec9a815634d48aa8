/** Key-encryption keys in AWS KMS or a compatible service. Credentials come from the SDK's usual sources. */
import { KMS, type KMSClientConfig, KMSServiceException } from '@aws-sdk/client-kms'
import { sdkAgents } from '../../../base/network/proxy.ts'
import { KeyRefused } from '../errors.ts'
import { type KeyProvider, type MasterKey, PROVIDER_TIMEOUT_MS } from '../provider.ts'

/** The names must match exactly, because the SDK also takes a name such as `NotFound` from the answer of a gateway. */
const REFUSALS = new Set([
  'NotFoundException',
  'DisabledException',
  'KMSInvalidStateException',
  'InvalidKeyUsageException',
  'InvalidCiphertextException',
  'InvalidArnException',
  'IncorrectKeyException',
  'AccessDeniedException',
  // The access key or its role was deleted or deactivated.
  'UnrecognizedClientException',
  'InvalidClientTokenId',
])

export class KmsKeyProvider implements KeyProvider {
  readonly kind = 'kms'
  readonly #defaultKey: string
  readonly #client: KMS

  constructor(defaultKey: string, config: Pick<KMSClientConfig, 'endpoint' | 'region' | 'credentials'>) {
    this.#defaultKey = defaultKey
    this.#client = new KMS({
      ...config,
      requestHandler: {
        connectionTimeout: PROVIDER_TIMEOUT_MS,
        socketTimeout: PROVIDER_TIMEOUT_MS,
        ...sdkAgents(PROVIDER_TIMEOUT_MS),
      },
      // AWS_ENDPOINT_URL usually points at Tavola itself.
      ignoreConfiguredEndpointUrls: true,
    })
  }

  /** The version never changes, because KMS keeps all material of a key for as long as the key exists. */
  async describe(keyId = this.#defaultKey): Promise<MasterKey> {
    const { KeyMetadata } = await this.#client.describeKey({ KeyId: keyId }).catch(classify)
    return { provider: this.kind, name: KeyMetadata!.Arn!, version: '' }
  }

  async wrap(name: string, secret: Buffer, tableId: string): Promise<string> {
    const { CiphertextBlob } = await this.#client
      .encrypt({ ...keyOf(name, tableId), Plaintext: secret })
      .catch(classify)
    return Buffer.from(CiphertextBlob!).toString('base64')
  }

  async unwrap(name: string, wrapped: string, tableId: string): Promise<Buffer> {
    const request = { ...keyOf(name, tableId), CiphertextBlob: Buffer.from(wrapped, 'base64') }
    return Buffer.from((await this.#client.decrypt(request).catch(classify)).Plaintext!)
  }
}

function keyOf(name: string, tableId: string): { KeyId: string; EncryptionContext: Record<string, string> } {
  return { KeyId: name, EncryptionContext: { 'tavola:tableId': tableId } }
}

function classify(error: Error): never {
  if (!(error instanceof KMSServiceException) || !REFUSALS.has(error.name)) throw error
  throw new KeyRefused(`com.amazonaws.services.kms.model.${error.name}: ${error.message}`)
}
