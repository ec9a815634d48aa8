/** Gives an API server its view of the metadata's secrets. */

import type { Shutdown } from '../../base/async/shutdown.ts'
import { FatalError, UnreachableError } from '../../base/fatal-error.ts'
import { serverReader } from '../../cluster/state/secrets/readers.ts'
import { SecretMetadata } from '../../cluster/state/secrets/secret-metadata.ts'
import { authMode } from '../../gateway/access/auth-mode.ts'
import type { ListenOptions } from '../../gateway/http/listener.ts'
import type { Common } from '../../gateway/service.ts'
import { KeyRefused, KeyUnavailable } from '../../ports/encryption/errors.ts'
import { explainUnreachable } from '../common.ts'
import { whenReachable } from '../waiting.ts'
import type { AccessSettings } from './open-auth.ts'

/** Waits while the key provider is unreachable, because the server would refuse valid keys. Errors: FatalError. */
export async function openSecrets(
  base: Common,
  options: AccessSettings & ListenOptions,
  shutdown: Shutdown,
): Promise<SecretMetadata> {
  const secrets = new SecretMetadata(base)
  const load = async () => {
    await secrets.load()
    // The server is about to create the secret of sessions, unless that exists.
    if (authMode(options) !== 'open') await secrets.activeKey()
  }
  await whenReachable({ ...options, logger: base.logger }, () => load().catch(explainKey))
  shutdown.add(() => secrets.stop())
  await secrets.start(serverReader(base.leaseKeeper)).catch(explainUnreachable)
  return secrets
}

function explainKey(error: Error): never {
  if (!(error instanceof KeyUnavailable)) return explainUnreachable(error)
  const message = `The key of the secrets in the metadata is unavailable: ${error.message}.`
  if (!(error instanceof KeyRefused)) throw new UnreachableError('the key provider', message)
  throw new FatalError(`${message} Check the --encryption options, and the access to their default key.`)
}
