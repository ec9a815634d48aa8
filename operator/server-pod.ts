/** What the programs behind `kubectl tavola` share. They run in a server pod, and take their settings from its variables. */
import { readPem } from '../server/base/files/text-file.ts'
import { type ProviderOptions, providersOf } from '../server/ports/encryption/providers/choice.ts'
import { KeyWrapper } from '../server/ports/encryption/wrapping.ts'

export async function etcdOptionsOf(env: NodeJS.ProcessEnv) {
  const endpoints = env.TAVOLA_ETCD!.split(',')
  const read = (name: string) => readPem(env[`TAVOLA_TLS_${name}`]!)
  const tls = endpoints[0]!.startsWith('https:')
    ? { ca: await read('CA'), certificate: await read('CERT'), key: await read('KEY') }
    : undefined
  return { endpoints, tls, roundTripMs: Number(env.TAVOLA_ROUND_TRIP_MS ?? 0) }
}

/** Returns the server's key providers. Errors: FatalError. */
export async function encryptionOf(env: NodeJS.ProcessEnv): Promise<{ isEnabled: boolean; wrapper: KeyWrapper }> {
  const read = (name: string) => env[`TAVOLA_ENCRYPTION_${name}`] || undefined
  const providers = await providersOf({
    encryptionKeyFile: read('KEY_FILE'),
    encryptionVaultUrl: read('VAULT_URL'),
    encryptionVaultKey: read('VAULT_KEY'),
    encryptionVaultTokenFile: read('VAULT_TOKEN_FILE'),
    encryptionVaultRole: read('VAULT_ROLE'),
    encryptionVaultAuthPath: read('VAULT_AUTH_PATH'),
    encryptionVaultNamespace: read('VAULT_NAMESPACE'),
    encryptionKmsKey: read('KMS_KEY'),
    encryptionKmsEndpoint: read('KMS_ENDPOINT'),
    encryptionKmsRegion: read('KMS_REGION'),
    encryptionProvider: read('PROVIDER') as ProviderOptions['encryptionProvider'],
    region: env.TAVOLA_REGION!,
  })
  return { isEnabled: providers.length > 0, wrapper: new KeyWrapper(providers) }
}
