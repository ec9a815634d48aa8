/** Assembles encryption at rest. Key management loads only when used. */
import type { BackgroundTask } from '../../base/async/background-task.ts'
import type { Reporters } from '../../cluster/state/reports/replica-reports.ts'
import type { SecretMetadata } from '../../cluster/state/secrets/secret-metadata.ts'
import { type ProviderOptions, providersOf, readAtStart } from '../../ports/encryption/providers/choice.ts'
import { TableKeys, type TableKeysDeps } from '../../ports/encryption/table-keys.ts'
import type { ObjectStore } from '../../ports/objects/objects.ts'
import { EXPIRY_DELAY_MS } from '../../services/streams/publish/channel-cleanup.ts'

/** main/cli/options/features.ts describes these options. */
export type EncryptionOptions = ProviderOptions & {
  encryptionOutputKeyFile?: string
  encryptionRate?: number
  encryptionRotateDays?: number
  encryptionCheckSeconds?: number
  changesRetentionHours?: number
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
  view?: SecretMetadata,
): Promise<BackgroundTask[]> {
  const { encryption, metadata } = base
  if (!encryption?.isEnabled) return []
  const { KeyManager } = await import('../../cluster/controller/encryption/key-manager.ts')
  const { EncryptedObjects } = await import('../../ports/encryption/objects.ts')
  const { backedUpTables } = await import('../../services/backup/encryption.ts')
  const objects = store instanceof EncryptedObjects ? store : undefined
  const { SecretEncryption } = await import('../../cluster/controller/encryption/secret-encryption.ts')
  const deps = { ...base, encryption }
  const secrets = view && new SecretEncryption({ ...deps, secrets: view })
  return [new KeyManager({ ...deps, reporters, objects, secrets, backedUpTables: () => backedUpTables(metadata) })]
}
