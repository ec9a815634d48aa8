/** A missing key and altered data have separate errors, because only the second may lead to a repair (INV-E4). */

/** A key cannot be obtained now. The data is intact, and the operation may be repeated. */
export class KeyUnavailable extends Error {
  override name = 'KeyUnavailable'
}

/** The provider has answered that the key is missing, wrong, disabled or forbidden. */
export class KeyRefused extends KeyUnavailable {}

/** The data is encrypted, and this process was started without a key. */
export class NoKeyConfigured extends KeyRefused {
  constructor() {
    super('the data is encrypted; set --encryption-key-file, --encryption-vault-url or --encryption-kms-key')
  }
}

/** The key is right, but the ciphertext was modified or belongs to another place. */
export class NotAuthentic extends Error {
  override name = 'NotAuthentic'

  constructor() {
    super('authentication failed: the encrypted data was modified or moved')
  }
}
