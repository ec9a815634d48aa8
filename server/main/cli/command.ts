/** The command: it reads the settings, starts the process in its role, prints its address and handles signals. */

import { withTimeout } from '../../base/async/timeout.ts'
import { systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Logger } from '../../base/logger.ts'
import type { Seed } from '../api/seeding.ts'
import type { RunningNode } from '../common.ts'
import type { AdminConfig, RecoverConfig, RemoveNatsConfig, UsageConfig } from './admin-commands.ts'
import { disablePretenuring, preferRequestThread, tuneCollector } from './collector.ts'
import { type Config, readConfig } from './config.ts'
import { consoleGreeting, firstRequest } from './first-request.ts'
import { createLogger, logProcessEvents } from './logger.ts'
import type { EmbeddedConfig, NodeConfig, OperatorConfig, ServerConfig, StorageConfig } from './node-commands.ts'

type CommandConfig = AdminConfig | UsageConfig | RecoverConfig | RemoveNatsConfig

const STDOUT = 1
const SAME_SIGNAL_MS = 500
const CLOSE_MS = 120_000

/** Resolves once the process serves. */
export async function run(argv: string[]): Promise<void> {
  const config = readConfig(argv)
  // Options can contain secrets, and the OpenTelemetry SDK would attach the process's arguments to every span.
  argv.splice(2)
  const logger = createLogger(config.logLevel)
  // The output of a cluster's processes goes to a log collector unless a person is watching.
  const onlyJson = !['embedded', 'transfer'].includes(config.role) && !isAdmin(config) && !process.stdout.isTTY
  if (onlyJson) logProcessEvents(logger)
  try {
    if (config.role === 'transfer') {
      process.exitCode = await config.run()
      return
    }
    if (isAdmin(config)) return await runAdminCommand(config, logger)
    tuneCollector()
    if (config.role === 'server' || config.role === 'storage') preferRequestThread()
    if (config.role === 'embedded') disablePretenuring()
    let node: RunningNode | undefined
    endOnSignals(() => node, logger)
    if (config.role === 'embedded' && config.forTests)
      return await (await import('./test-control.ts')).serveTests(config, logger)
    node = await start(config, logger)
    if (onlyJson)
      createLogger('info', STDOUT).info({ role: config.role }, `Tavola serves on ${node.endpoint} as ${config.role}`)
    else console.log(greeting(node, config))
    const restart = async (old: RunningNode) => {
      logger.warn({}, 'the metadata has been recovered, or the cluster upgraded; starting again')
      // Nothing listens for a moment, and the timers of the clock do not keep the process alive.
      const keepAlive = setInterval(() => {}, CLOSE_MS)
      await withTimeout(systemClock, CLOSE_MS, old.close())
      node = undefined
      node = await start(config, logger)
      clearInterval(keepAlive)
      follow(node)
    }
    const follow = (running: RunningNode) =>
      void running.superseded
        ?.then(() => restart(running))
        .catch(err => {
          logger.error({ err }, 'cannot start again')
          process.exit(1)
        })
    follow(node)
  } catch (error) {
    if (!(error instanceof FatalError)) throw error
    if (onlyJson) createLogger('error').error({}, error.message)
    else console.error(`tavola: ${error.message}`)
    process.exit(1)
  }
}

function isAdmin(config: Config): config is CommandConfig {
  return ['status', 'drain', 'undrain', 'tool', 'usage', 'recover', 'remove-replica', 'remove-nats'].includes(
    config.role,
  )
}

async function start(config: NodeConfig, logger: Logger): Promise<RunningNode> {
  if (config.role === 'server') return serve(config, logger)
  if (config.role === 'operator') return operate(config, logger)
  if (config.role === 'storage') return store(config, logger)
  const { startNode } = await import('../embedded.ts')
  return startNode({ ...config, logger, seed: seedOf(config) })
}

/** The code that reads files is loaded only if the database is new. */
function seedOf({ seeding }: EmbeddedConfig): Seed | undefined {
  if (seeding.paths.length === 0) return undefined
  return api =>
    import('../../tools/transfer/seed.ts').then(seed =>
      seed.loadSeed(seed.internalEndpoint(api), { ...seeding, say: console.error }),
    )
}

/** Each role imports its own modules, so that a process loads only what it needs. */
async function serve(config: ServerConfig, logger: Logger): Promise<RunningNode> {
  const { openMetadata, readTls } = await import('../adapters/cluster-adapters.ts')
  const { startServer } = await import('../server.ts')
  const { whenReachable } = await import('../waiting.ts')
  const options = { ...config, tls: await readTls(config.tls, logger), logger }
  return startServer(options, await whenReachable(options, () => openMetadata(config, options.tls)))
}

async function store(config: StorageConfig, logger: Logger): Promise<RunningNode> {
  const { startStorageNode } = await import('../storage/storage-process.ts')
  return startStorageNode({ ...config, logger })
}

async function operate(config: OperatorConfig, logger: Logger): Promise<RunningNode> {
  const { openMetadata, readTls } = await import('../adapters/cluster-adapters.ts')
  const { startOperator } = await import('../../../operator/operator.ts').catch(explainMissingClient)
  const { podSettingsOf } = await import('../../../operator/specs/pod-settings.ts')
  const { image, imagePullPolicy, etcd, prefix, region, logLevel } = config
  const { log, logReplicas, logEtcd, nats = [] } = config
  const { storageTlsSecret: tlsSecret, storagePods } = config
  const pods = podSettingsOf(storagePods)
  const logs = { log, logReplicas, logEtcd, nats }
  const storage = { image, imagePullPolicy, etcd, ...logs, prefix, region, logLevel, tlsSecret, pods }
  const { awaitFloor, whenReachable } = await import('../waiting.ts')
  const tls = await readTls(config.tls, logger)
  const metadata = await whenReachable({ ...config, logger }, () => openMetadata(config, tls))
  // It would otherwise restart the storage pods of an old cluster with an image that cannot join it.
  await awaitFloor(metadata, { ...config, logger })
  // An operator that has lost its election must not finish its work. It exits, and Kubernetes restarts it.
  const lost = () => process.exit(1)
  const { openTableKeys } = await import('../adapters/encryption.ts')
  const encryption = await openTableKeys({ metadata, clock: systemClock, logger }, config)
  return startOperator({ ...config, storage, logger }, { metadata, encryption, lost })
}

/** The Kubernetes client is an optional dependency that only the operator needs. */
function explainMissingClient(error: NodeJS.ErrnoException): never {
  if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error
  throw new FatalError(
    'The operator needs @kubernetes/client-node, which is not installed: `npm install --prefix operator` does it in a checkout, `npm install @kubernetes/client-node` beside the package.',
    { cause: error },
  )
}

async function runAdminCommand(config: CommandConfig, logger: Logger): Promise<void> {
  if (config.role === 'remove-nats') return (await import('./remove-nats.ts')).removeNats(config)
  if (config.role === 'recover') return (await import('./recover.ts')).runRecovery(config, logger)
  const text =
    config.role === 'usage'
      ? (await import('./usage.ts')).usageText(config, logger)
      : (await import('./admin.ts')).administer(config, logger)
  const output = await text
  // The work is done, so a reader that leaves early, like `head`, is no failure.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
  })
  process.stdout.write(output)
}

function greeting({ endpoint }: RunningNode, config: NodeConfig): string {
  if (config.role === 'storage')
    return `Tavola's storage node ${config.node} in ${config.zone} serves. Its health and metrics are on ${endpoint}. Ctrl-C stops it.`
  if (config.role === 'operator')
    return `Tavola's operator is running. Its health and metrics are on ${endpoint}. Ctrl-C stops it.`
  const { role, dataDir } = config
  const place = dataDir === undefined ? 'in memory; nothing is kept' : `durable in ${dataDir}`
  // The image listens on all addresses, but a client needs a specific one.
  const local = endpoint.replace(/\/\/(\[::\]|0\.0\.0\.0):/, '//localhost:')
  return `Tavola serves the DynamoDB API on ${endpoint} (${role === 'server' ? 'for its cluster' : place}). Ctrl-C stops it. ${firstRequest(local, config)}
${consoleGreeting(local, config)}`
}

/**
 * The first signal drains and closes. A later signal, or one during the start, exits at once. No acknowledged write is
 * lost either way. Under npm a Ctrl-C arrives twice, so signals that are close together count as one. The handlers are
 * installed before the start because the first process of a container ignores unhandled signals.
 */
function endOnSignals(running: () => RunningNode | undefined, logger: Logger): void {
  let first: number | undefined
  const end = (signal: NodeJS.Signals) => {
    if (first !== undefined && performance.now() - first < SAME_SIGNAL_MS) return
    const node = running()
    if (first !== undefined || !node) process.exit(signal === 'SIGINT' ? 130 : 143)
    first = performance.now()
    logger.info({ signal }, 'closing')
    node.close().then(
      () => process.exit(0),
      error => {
        logger.error({ err: error }, 'closing failed')
        process.exit(1)
      },
    )
  }
  process.on('SIGINT', end)
  process.on('SIGTERM', end)
}
