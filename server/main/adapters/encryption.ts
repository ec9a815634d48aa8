/** Chooses the key providers and assembles encryption at rest. Providers and key management load only when used. */
import type { BackgroundTask } from '../../base/async/background-task.ts'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Reporters } from '../../cluster/state/reports/replica-reports.ts'
import type { KeyProvider, ProviderKind } from '../../ports/encryption/provider.ts'
import type { NamedKey } from '../../ports/encryption/providers/file.ts'
import { TableKeys, type TableKeysDeps } from '../../ports/encryption/table-keys.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { EXPIRY_DELAY_MS } from '../../services/streams/publish/channel-cleanup.ts'

/** main/cli/options/features.ts describes these options. */
export type EncryptionOptions = {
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
  encryptionOutputKeyFile?: string
  encryptionRate?: number
  encryptionRotateDays?: number
  encryptionCheckSeconds?: number
  changesRetentionHours?: number
  region: string
}

const DAY_MS = 24 * 3600_000

/** Returns the process's keys, not yet started. No key service is contacted. Errors: FatalError. */
export async function openTableKeys(deps: TableKeysDeps, options: EncryptionOptions): Promise<TableKeys> {
  const { encryptionRate = 8, encryptionRotateDays: days, encryptionOutputKeyFile: outputFile } = options
  const providers = await providersOf(options)
  const { encryptionCheckSeconds = providers[0]?.kind === 'file' ? 5 : 60 } = options
  return new TableKeys(deps, {
    providers,
    bytesPerSecond: encryptionRate * 1_000_000,
    checkMs: encryptionCheckSeconds * 1000,
    rotateMs: days && days * DAY_MS,
    changesMs: ((options.changesRetentionHours ?? 0) * DAY_MS) / 24 + 2 * EXPIRY_DELAY_MS,
    outputKeys: outputFile === undefined ? undefined : (await readAtStart(outputFile)).map(({ key }) => key),
  })
}

/** Returns the controller's tasks for encryption, which are none while it is off. */
export async function encryptionTasks(
  base: TableKeysDeps & { encryption?: TableKeys },
  reporters: Reporters,
  store: ObjectStore,
): Promise<BackgroundTask[]> {
  const { encryption, metadata } = base
  if (!encryption?.isEnabled) return []
  const { KeyManager } = await import('../../cluster/controller/encryption/key-manager.ts')
  const { EncryptedObjects } = await import('../../ports/encryption/objects.ts')
  const { backedUpTables } = await import('../../services/backup/encryption.ts')
  const objects = store instanceof EncryptedObjects ? store : undefined
  return [new KeyManager({ ...base, encryption, reporters, objects, backedUpTables: () => backedUpTables(metadata) })]
}

/** Returns the providers, beginning with the one that wraps new keys. */
async function providersOf(options: EncryptionOptions): Promise<KeyProvider[]> {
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

async function fileProvider({ encryptionKeyFile: path }: EncryptionOptions): Promise<KeyProvider | undefined> {
  if (path === undefined) return undefined
  const { FileKeyProvider, readKeyFile } = await import('../../ports/encryption/providers/file.ts')
  await readAtStart(path)
  return new FileKeyProvider(() => readKeyFile(path))
}

async function vaultProvider(options: EncryptionOptions): Promise<KeyProvider | undefined> {
  const { encryptionVaultUrl: url, encryptionVaultTokenFile: tokenFile, encryptionVaultRole: role } = options
  const { encryptionVaultKey: key = 'transit/tavola', encryptionVaultAuthPath: authPath = 'kubernetes' } = options
  if (url === undefined) return undefined
  if (tokenFile === undefined) throw new FatalError('--encryption-vault-url needs --encryption-vault-token-file.')
  const { VaultKeyProvider } = await import('../../ports/encryption/providers/vault.ts')
  const { encryptionVaultNamespace: namespace } = options
  return new VaultKeyProvider({ url, key, tokenFile, role, authPath, namespace }, systemClock)
}

async function kmsProvider(options: EncryptionOptions): Promise<KeyProvider | undefined> {
  const { encryptionKmsKey: key, encryptionKmsEndpoint: endpoint, encryptionKmsRegion = options.region } = options
  if (key === undefined) return undefined
  const { KmsKeyProvider } = await import('../../ports/encryption/providers/kms.ts')
  return new KmsKeyProvider(key, { endpoint, region: encryptionKmsRegion })
}

async function readAtStart(path: string): Promise<NamedKey[]> {
  const { readKeyFile } = await import('../../ports/encryption/providers/file.ts')
  return readKeyFile(path).catch((error: Error) => {
    throw new FatalError(`The encryption key cannot be read: ${error.message}.`)
  })
}
