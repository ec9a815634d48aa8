/** Starts ExtendDB with its default settings on PostgreSQL with two standbys, and loads a table through its API. */

import { execFile } from 'node:child_process'
import { chmod, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePorts } from '../../scripts/cluster/ports.ts'
import { untilSuccess } from '../../scripts/harness/wait.ts'
import { launch } from '../../scripts/process.ts'
import { SecretKey } from '../../server/gateway/signing/secret-key.ts'
import type { Remote } from '../client.ts'
import type { Dataset } from '../disk/dataset.ts'
import { fill, fillLarge, fillTickets } from '../disk/fill.ts'
import { startServers } from '../disk/postgres.ts'
import { generate } from '../disk/requests.ts'
import { drop, makeFolder } from '../process.ts'
import { STANDBYS } from './postgres.ts'
import type { Running } from './turn.ts'

type Run = (...words: string[]) => Promise<string>

const POLICY = { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action: 'dynamodb:*', Resource: '*' }] }

/** Like Tavola, it serves HTTPS, verifies signatures and evaluates a policy. It does not encrypt its data. */
export async function startExtendDb(program: string, dataset: Dataset): Promise<Running> {
  const folder = await makeFolder()
  // PostgreSQL runs as another user.
  await chmod(folder, 0o755)
  const postgres = await startServers(folder, STANDBYS)
  const port = await freePorts(1)
  const env = {
    HOME: folder,
    EXTENDDB__SERVER__PORT: String(port),
    EXTENDDB_PG_PASSWORD: 'unused',
    EXTENDDB_PASSWORD: '',
  }
  const run: Run = async (...words) => (await promisify(execFile)(program, words, { cwd: folder, env })).stdout
  const printed = await run('init', '--pg-host=127.0.0.1', `--pg-port=${postgres.port}`, '--pg-user=postgres')
  env.EXTENDDB_PASSWORD = /Password: (\S+)/.exec(printed)![1]!
  const server = launch([program, 'serve', '--foreground'], { cwd: folder, env, keptCharacters: 4000 })
  await untilSuccess(() => run('healthcheck'))
  const ca = await readFile(join(folder, '.extenddb/tls/cert.pem'))
  const remote = { port, ca, credentials: await createKey(run) }
  await fill(remote, dataset)
  return {
    offer: async traffic => sleep(1000, await generate({ ...remote, dataset, isSigned: true }, traffic)),
    roles: () => ({ server: [server.pid], primary: postgres.pids().slice(0, 1), standbys: postgres.pids().slice(1) }),
    fillTickets: () => fillTickets(remote),
    fillLarge: () => fillLarge(remote),
    async stop() {
      await server.kill()
      await postgres.stop()
      await drop(folder)
    },
  }
}

async function createKey(run: Run): Promise<Remote['credentials']> {
  const manage: Run = (...words) => run('manage', '--user=admin', ...words)
  const [account] = /\d{12}/.exec(await manage('list-accounts'))!
  const user = [`--account-id=${account}`, '--user-name=bench']
  await manage('create-user', ...user)
  await manage('put-user-policy', ...user, '--policy-name=all', `--policy-document=${JSON.stringify(POLICY)}`)
  const created = JSON.parse(await manage('create-access-key', ...user))
  return { keyId: created.access_key_id, key: new SecretKey(created.secret_access_key) }
}
