/** The problems of access control and encryption. */
import { OF_REPLICAS, type Reason } from './reason.ts'

export const SECURITY_REASONS = {
  AuthenticationNotRequired: {
    alert: { severity: 'warning', for: '15m' },
    summary: 'Anyone who reaches the API can read and change data.',
    action:
      'Give the clients keys and require them, as docs/operate/security.md describes. ' +
      'Silence this alert if the installation is open on purpose.',
  },
  PublicPolicy: {
    alert: { severity: 'warning', for: '15m' },
    summary: 'The resource policy of a table or stream may admit any account.',
    action:
      'Run `tavola status` to see which one. Replace the policy with one that names its principals, or delete it.',
  },
  PartitionKeysReadable: {
    alert: { severity: 'warning', for: '24h' },
    summary: 'An encrypted table shows its partition keys to anyone who has its files.',
    action:
      'Run `tavola status --partitions` to see which ones, and copy them as docs/operate/encryption.md describes. ' +
      'Silence this alert if their keys are not sensitive.',
  },
  EncryptionKeyInaccessible: {
    cause: { rank: 8, explains: OF_REPLICAS },
    alert: { severity: 'critical', for: '1m' },
    summary: 'An encryption key is inaccessible, so its tables are unavailable.',
    action:
      'Run `tavola status` for the key. Restore its Secret or file, or enable it again in Vault or KMS. Never ' +
      'replace it with a new key, which cannot read the data. See docs/operate/encryption.md.',
  },
  EncryptionKeyFailed: {
    cause: { rank: 9, explains: OF_REPLICAS },
    alert: { severity: 'critical', for: '5m' },
    summary: 'The key provider is unreachable or has refused a rotation.',
    action:
      'Run `tavola status` for the error, and check the address, credentials and permissions for Vault or KMS. ' +
      'Restart no process meanwhile, because it needs the provider to open its data.',
  },
  EncryptionInProgress: {
    alert: { severity: 'warning', for: '24h' },
    summary: 'Data has been waiting for encryption with the current key for a day.',
    action:
      'Run `tavola status` to see the progress. Check that all storage nodes are up and have free space, and that ' +
      'no archive is late, or raise `--encryption-rate`. Keep the old keys until it has finished.',
  },
  EncryptionWaiting: {
    alert: { severity: 'warning', for: '1h' },
    summary: 'Encryption waits for storage nodes that have no key, or for the end of an upgrade.',
    action:
      'Complete the upgrade, and give all storage nodes the encryption settings of the API servers. On Kubernetes, ' +
      'check that every namespace with storage pods has the Secret.',
  },
} as const satisfies Record<string, Reason>
