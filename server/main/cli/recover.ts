/** Runs `tavola recover`. cluster/recovery/README.md describes its steps. */

import { Shutdown } from '../../base/async/shutdown.ts'
import { keepAliveClock as clock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Logger } from '../../base/logger.ts'
import { systemRandom as random } from '../../base/random.ts'
import { untraced } from '../../base/tracer.ts'
import { recover } from '../../cluster/recovery/recover.ts'
import { RpcClient } from '../../cluster/rpc/client.ts'
import { quorum } from '../../cluster/rpc/methods/replicas.ts'
import { SecretMetadata } from '../../cluster/state/secrets/secret-metadata.ts'
import { unknownBackupsNote } from '../../services/backup/installations/predecessors.ts'
import { planInstallation } from '../../services/backup/installations/restore-installation.ts'
import { getCopy, openCopy } from '../../services/backup/installations/stored-copy.ts'
import { openMetadata, readTls } from '../adapters/cluster-adapters.ts'
import { openTableKeys } from '../adapters/encryption.ts'
import { openObjects } from '../adapters/objects.ts'
import type { RecoverConfig } from './admin-commands.ts'

/** Storage nodes get this long to answer before they count as silent. */
const PATIENCE_MS = 20_000

/** Errors: FatalError. */
export async function runRecovery(config: RecoverConfig, logger: Logger): Promise<void> {
  const { backupStore, fromStore, without = [] } = config
  if (fromStore !== undefined && placeOf(fromStore) === placeOf(backupStore))
    throw new FatalError('--from-store is the --backup-store of this installation. A rehearsal needs its own, or none.')
  const shutdown = new Shutdown()
  const storeAt = (url: string | undefined) => {
    const { probedStore, connection } = openObjects({ ...config, backupStore: url, dataDir: undefined })
    shutdown.add(() => connection.close())
    return probedStore
  }
  const say = (text: string) => console.log(`${text}\n`)
  try {
    const tls = await readTls(config.tls, logger)
    const metadata = await openMetadata(config, tls)
    shutdown.add(() => metadata.close())
    const client = new RpcClient({ clock, tracer: untraced, logger, tls })
    shutdown.add(() => client.close())
    const encryption = await openTableKeys({ metadata, clock, logger }, config)
    const own = storeAt(backupStore)
    const storedCopy = async (id: string) => {
      try {
        const stored = own && (await getCopy(own, id))
        return stored && (await openCopy(stored, encryption))
      } catch (error) {
        say(`The copy of the metadata in the backup store cannot be read: ${(error as Error).message}.`)
        return undefined
      }
    }
    const logQuorum = (address: string) => client.ask(address, quorum, '', 'log')
    const deps = { metadata, client, encryption, clock, random, storedCopy, logQuorum }
    const store = storeAt(fromStore) ?? own
    // The restored triggers can have tokens in their URLs.
    const restoring = { ...deps, metadata: new SecretMetadata({ ...deps, logger }) }
    const planStore = store && (() => planInstallation(restoring, { ...config, store, foreignUrl: fromStore }))
    const storeNote = own && (() => unknownBackupsNote(metadata, own))
    await recover(deps, { ...config, without, patienceMs: PATIENCE_MS, say, planStore, storeNote })
  } catch (error) {
    if (error instanceof FatalError || error instanceof TypeError) throw error
    throw new FatalError(`The recovery has stopped: ${(error as Error).message}. It can be repeated.`, { cause: error })
  } finally {
    await shutdown.run()
  }
}

function placeOf(url: string | undefined): string | undefined {
  return url && new URL(url).href.replace(/\/$/, '')
}
