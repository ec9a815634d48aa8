/**
 * `kubectl tavola hand-over` and `clear-account` run this program in a server pod. Its arguments are the command, the
 * namespace, its UID or an empty text, the UID of kube-system, and perhaps `--yes`.
 */
import { systemClock as clock } from '../server/base/clock.ts'
import { FatalError } from '../server/base/fatal-error.ts'
import { silent } from '../server/base/logger.ts'
import { SecretMetadata } from '../server/cluster/state/secrets/secret-metadata.ts'
import { KeyUnavailable } from '../server/ports/encryption/errors.ts'
import { EtcdMetadata } from '../server/ports/metadata/etcd/etcd.ts'
import { MetadataUnavailable } from '../server/ports/metadata/metadata.ts'
import { ApiError } from './dataplane/api.ts'
import { httpApi } from './dataplane/http-api.ts'
import { clearAccount, handOver } from './dataplane/leftovers.ts'
import { encryptionOf, etcdOptionsOf } from './server-pod.ts'

if (import.meta.main) {
  const { env } = process
  const [command, name = '', uid, cluster, flag] = process.argv.slice(2)
  const etcd = new EtcdMetadata({
    ...(await etcdOptionsOf(env)),
    prefix: `${env.TAVOLA_PREFIX}/`,
    leaseSeconds: 5,
    clock,
  })
  const metadata = new SecretMetadata({ metadata: etcd, encryption: await encryptionOf(env), clock, logger: silent })
  const tls = { ca: env.TAVOLA_API_CA, cert: env.TAVOLA_API_CERT, key: env.TAVOLA_API_KEY }
  const api = httpApi({ endpoint: env.TAVOLA_API!, region: env.TAVOLA_REGION!, metadata, tls })
  const deps = { metadata, api, clock, say: console.log }
  const namespace = { name, uid: uid || undefined, cluster }
  // The timers of the clock do not keep a process alive.
  const alive = setInterval(() => {}, 60_000)
  try {
    if (command === 'hand-over') await handOver(namespace, deps)
    else if (command === 'clear-account') await clearAccount(namespace, flag === '--yes', deps)
    else throw new FatalError('Run `kubectl tavola hand-over` or `kubectl tavola clear-account` instead.')
  } catch (error) {
    if (![FatalError, MetadataUnavailable, KeyUnavailable, ApiError].some(kind => error instanceof kind)) throw error
    console.error(`tavola: ${(error as Error).message}`)
    process.exitCode = 1
  } finally {
    clearInterval(alive)
    await etcd.close()
  }
}
