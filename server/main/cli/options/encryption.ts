/** The options of encryption at rest. API servers and storage nodes need the same ones. */
import type { Command } from 'commander'
import { integer, option, url } from './options.ts'

export function encryptionOptions(command: Command): void {
  const httpUrl = url('http:', 'https:')
  const options = [
    option('--encryption-key-file <file>', 'encrypt stored data with the key in this file: 32 random bytes in base64'),
    option('--encryption-vault-url <url>', "encrypt stored data with a key in this Vault's transit engine").argParser(
      httpUrl,
    ),
    option('--encryption-vault-key <path>', 'mount and name of the default key in Vault').default(
      undefined,
      'transit/tavola',
    ),
    option('--encryption-vault-token-file <file>', 'file with a Vault token or, with a role, a service account token'),
    option('--encryption-vault-role <role>', 'log in to Vault with this role'),
    option('--encryption-vault-auth-path <path>', 'mount of the auth method for that role').default(
      undefined,
      'kubernetes',
    ),
    option('--encryption-vault-namespace <name>', 'Vault namespace'),
    option('--encryption-kms-key <id>', 'encrypt stored data with this default key in AWS KMS: an id, alias or ARN'),
    option('--encryption-kms-endpoint <url>', 'URL of a KMS-compatible service to use instead of AWS').argParser(
      httpUrl,
    ),
    option('--encryption-kms-region <region>', 'region of KMS, if it differs from --region'),
    option('--encryption-provider <name>', 'provider that tables move to if several are configured').choices([
      'file',
      'vault',
      'kms',
    ]),
    option('--encryption-output-key-file <file>', 'separate key that encrypts published changes and requested exports'),
    option('--encryption-rate <n>', 'MB per second that a process encrypts in the background')
      .argParser(integer(1, 100_000))
      .default(undefined, '8'),
    option('--encryption-rotate-days <n>', 'replace the data key of each table at this age').argParser(
      integer(1, 36_500),
    ),
    option('--encryption-check-seconds <n>', 'interval at which keys are checked for rotation and revocation')
      .argParser(integer(1, 86_400))
      .default(undefined, '5 for a file, otherwise 60'),
  ]
  for (const each of options) command.addOption(each)
}
