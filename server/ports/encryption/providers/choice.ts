/** Chooses the key providers that the options name. Each loads only when it is used. */
import { systemClock } from '../../../base/clock.ts'
import { FatalError } from '../../../base/fatal-error.ts'
import type { KeyProvider, ProviderKind } from '../provider.ts'
import type { NamedKey } from './file.ts'

/** main/cli/options/features.ts describes these options. */
export type ProviderOptions = {
  encryptionKeyFile?: string
  encryptionVaultUrl?: string
  encryptionVaultKey?: string
  encryptionVaultTokenFile?: string
  encryptionVaultRole?: string
  encryptionVaultAuthPath?: string
  encryptionVaultNamespace?: string
  encryptionKmsKey?: string
  encryptionKmsEndpoint?: string
  encryptionKmsRegion?: string
  encryptionProvider?: ProviderKind
  region: string
}

/** Returns the providers, beginning with the one that wraps new keys. None is contacted. Errors: FatalError. */
export async function providersOf(options: ProviderOptions): Promise<KeyProvider[]> {
  const all = [await kmsProvider(options), await vaultProvider(options), await fileProvider(options)]
  const providers = all.filter(provider => provider !== undefined)
  const { encryptionProvider: kind = providers[0]?.kind } = options
  const first = providers.find(provider => provider.kind === kind)
  if (first) return [first, ...providers.filter(provider => provider !== first)]
  if (kind) throw new FatalError(`--encryption-provider is ${kind}, but that provider's options are missing.`)
  if (
    Object.entries(options).some(([name, value]) => /^encryption(Vault|Kms|Output)/.test(name) && value !== undefined)
  )
    throw new FatalError('Encryption needs --encryption-key-file, --encryption-vault-url or --encryption-kms-key.')
  return []
}

async function fileProvider({ encryptionKeyFile: path }: ProviderOptions): Promise<KeyProvider | undefined> {
  if (path === undefined) return undefined
  const { FileKeyProvider, readKeyFile } = await import('./file.ts')
  await readAtStart(path)
  return new FileKeyProvider(() => readKeyFile(path))
}

async function vaultProvider(options: ProviderOptions): Promise<KeyProvider | undefined> {
  const { encryptionVaultUrl: url, encryptionVaultTokenFile: tokenFile, encryptionVaultRole: role } = options
  const { encryptionVaultKey: key = 'transit/tavola', encryptionVaultAuthPath: authPath = 'kubernetes' } = options
  if (url === undefined) return undefined
  if (tokenFile === undefined) throw new FatalError('--encryption-vault-url needs --encryption-vault-token-file.')
  const { VaultKeyProvider } = await import('./vault.ts')
  const { encryptionVaultNamespace: namespace } = options
  return new VaultKeyProvider({ url, key, tokenFile, role, authPath, namespace }, systemClock)
}

async function kmsProvider(options: ProviderOptions): Promise<KeyProvider | undefined> {
  const { encryptionKmsKey: key, encryptionKmsEndpoint: endpoint, encryptionKmsRegion = options.region } = options
  if (key === undefined) return undefined
  const { KmsKeyProvider } = await import('./kms.ts')
  return new KmsKeyProvider(key, { endpoint, region: encryptionKmsRegion })
}

/** Errors: FatalError. */
export async function readAtStart(path: string): Promise<NamedKey[]> {
  const { readKeyFile } = await import('./file.ts')
  return readKeyFile(path).catch((error: Error) => {
    throw new FatalError(`The encryption key cannot be read: ${error.message}.`)
  })
}
