/** Runs the administrative commands. They connect to etcd if it is given, and otherwise to an API server. */

import { sleep, systemClock } from '../../base/clock.ts'
import { FatalError } from '../../base/fatal-error.ts'
import type { Logger } from '../../base/logger.ts'
import { untraced } from '../../base/tracer.ts'
import { readClusterStatus } from '../../cluster/controller/read-status.ts'
import { statusText } from '../../cluster/controller/status-text.ts'
import { RpcClient } from '../../cluster/rpc/client.ts'
import { remoteReporters } from '../../cluster/rpc/node-client.ts'
import { drainKey } from '../../cluster/state/records.ts'
import { SecretMetadata } from '../../cluster/state/secrets/secret-metadata.ts'
import { DRAINS } from '../../ports/metadata/keys.ts'
import type { Metadata } from '../../ports/metadata/metadata.ts'
import { removeReplica } from '../../tools/admin/remove-replica.ts'
import { runTool } from '../../tools/admin/run.ts'
import { apiSource, type ClusterSource, etcdSource } from '../../tools/admin/source.ts'
import { type ClusterOptions, openMetadata, readTls } from '../adapters/cluster-adapters.ts'
import { openTableKeys } from '../adapters/encryption.ts'
import type { AdminConfig, DrainConfig, InspectConfig } from './admin-commands.ts'

const POLL_MS = 1000

/** Resolves with the text to print. Errors: FatalError; MetadataUnavailable. */
export async function administer(config: AdminConfig, logger: Logger): Promise<string> {
  if (config.role === 'undrain') return withEtcd(config, logger, metadata => undrain(metadata, config.target))
  if (config.role === 'drain') return withEtcd(config, logger, (metadata, status) => drain(metadata, config, status))
  const { etcd } = config
  if (!etcd) return inspect(config, apiSource(config, config.credentials))
  return withEtcd({ ...config, etcd }, logger, async (metadata, status) => {
    if (config.role === 'status') return inspect(config, etcdSource(config, metadata, status))
    const deps = { metadata, clock: systemClock, logger }
    const secrets = new SecretMetadata({ ...deps, encryption: await openTableKeys(deps, config) })
    return inspect(config, etcdSource(config, secrets, status))
  })
}

async function withEtcd(
  options: ClusterOptions,
  logger: Logger,
  work: (metadata: Metadata, readStatus: ClusterSource['readStatus']) => Promise<string>,
): Promise<string> {
  const tls = await readTls(options.tls, logger)
  const metadata = await openMetadata(options, tls)
  const client = new RpcClient({ clock: systemClock, tracer: untraced, logger, tls })
  try {
    return await work(metadata, () =>
      readClusterStatus({ metadata, reporters: remoteReporters(client), clock: systemClock }),
    )
  } finally {
    client.close()
    await metadata.close()
  }
}

async function inspect(config: InspectConfig, source: ClusterSource): Promise<string> {
  if (config.role === 'tool') return runTool(config, source)
  if (config.role === 'remove-replica') return removeReplica(config, source)
  const status = await source.readStatus()
  return config.json ? `${JSON.stringify(status, undefined, 2)}\n` : statusText(status, config.partitions)
}

/** Errors: FatalError, if there is no such node. */
async function drain(
  metadata: Metadata,
  { target: node, wait }: DrainConfig,
  readStatus: ClusterSource['readStatus'],
): Promise<string> {
  const { nodes } = await readStatus()
  if (!nodes.some(({ name }) => name === node))
    throw new FatalError(`There is no storage node ${node}; there are ${nodes.map(({ name }) => name).join(', ')}.`)
  const value = JSON.stringify({ since: systemClock.now() })
  await metadata.commit({ guards: [{ key: drainKey(node), version: 0 }], puts: [{ key: drainKey(node), value }] })
  if (!wait)
    return `${node} is being drained: tavola status shows the progress, and tavola undrain ${node} cancels it.\n`
  for (let lastLine = ''; ; await sleep(systemClock, POLL_MS)) {
    const { nodes, problems } = await readStatus()
    const there = nodes.find(({ name }) => name === node)
    if (!there || there.empty) return `${node} is drained and holds nothing: it can be stopped.\n`
    const about = problems.find(({ what }) => what.startsWith(`${node} is being drained`))
    const line = about ? `${about.what}; ${about.doing}` : `${node} holds ${there.replicas} replicas`
    if (line !== lastLine) console.log(line)
    lastLine = line
  }
}

async function undrain(metadata: Metadata, node: string): Promise<string> {
  const drains = await metadata.list(DRAINS)
  if (!drains.some(({ key }) => key === drainKey(node))) return `${node} was not being drained.\n`
  await metadata.commit({ guards: [], deletes: [drainKey(node)] })
  return `${node} can hold replicas again.\n`
}
