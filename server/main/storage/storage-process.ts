/** Starts the processes of a storage node. Each has its own connections to etcd and the log, and its own lease. */

import type { Socket } from 'node:net'
import { systemClock } from '../../base/clock.ts'
import { UnreachableError } from '../../base/fatal-error.ts'
import { untraced } from '../../base/tracer.ts'
import type { StorageNode } from '../../cluster/rpc/method.ts'
import { METHODS } from '../../cluster/rpc/methods.ts'
import { createChildRpcServer } from '../../cluster/rpc/server.ts'
import { servePipe } from '../../cluster/rpc/server-connection.ts'
import { type ProcessProblem, recordProcessProblems } from '../../cluster/state/health/process-problems.ts'
import { InstallationGuard } from '../../cluster/state/installation/installation-guard.ts'
import { nodeKey } from '../../cluster/state/records.ts'
import { NotLeading } from '../../engine/replica/errors.ts'
import { type Lease, type Metadata, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { metricValuesOf } from '../../telemetry/merged-metrics.ts'
import { rpcServerMetrics } from '../../telemetry/node-metrics.ts'
import {
  type ClusterOptions,
  type LogOptions,
  openLogs,
  openMetadata,
  openStorageBackend,
  readTls,
} from '../adapters/cluster-adapters.ts'
import { clusterClock } from '../adapters/cluster-clock.ts'
import { openTableKeys } from '../adapters/encryption.ts'
import { explainUnreachable, openCommon } from '../common.ts'
import { type InstallationOptions, joinInstallation } from '../installation.ts'
import {
  buildStorage,
  listenForCalls,
  type RunningStorage,
  type StorageOptions,
  startStorage,
} from '../storage-node.ts'
import { awaitFloor, whenReachable } from '../waiting.ts'
import { type MainProcess, PIPE_LIMITS } from '../workers/child.ts'
import { cpuMeter } from '../workers/load.ts'
import { CallCounts } from '../workers/partition-balance.ts'
import { lockFolder, lockFolderAsChild } from './folder-lock.ts'
import { checkNodeName, rememberIdentity, storageMember } from './node-identity.ts'
import { migrateOwnFolder, migrateRecordsAndLogs } from './node-migrations.ts'
import { RecoveryAgent } from './recovery-agent.ts'

type Options = Omit<StorageOptions, 'tls'> & ClusterOptions & LogOptions & InstallationOptions

/** Starts the main process, which starts the others. Errors: FatalError. */
export async function startStorageNode(options: Options): Promise<RunningStorage> {
  const unlock = await lockFolder(options)
  try {
    await checkNodeName(options)
    const node = await joinAndStart(options)
    return { ...node, close: () => node.close().finally(unlock) }
  } catch (error) {
    unlock()
    throw error
  }
}

async function joinAndStart(options: Options): Promise<RunningStorage> {
  const tls = await readTls(options.tls, options.logger)
  const etcd = await whenReachable(options, () => openMetadata(options, tls, { leads: true }))
  await awaitFloor(etcd, options)
  await migrateOwnFolder(options)
  const encryption = await openTableKeys({ metadata: etcd, clock: systemClock, logger: options.logger }, options)
  const agent = new RecoveryAgent({ ...options, encryption, openLogs: () => openLogs(options, etcd, tls) })
  await agent.load()
  const member = { ...(await storageMember(etcd, options)), verify: () => agent.copy.verify() }
  const whileWaiting = async () => {
    const deps = { clock: systemClock, tracer: untraced, logger: options.logger, node: NO_PARTITIONS, router: agent }
    const rpc = await listenForCalls({ ...options, tls }, deps)
    member.address = rpc.advertised
    return rpc.close
  }
  const metadata = await joinInstallation(etcd, member, { ...options, whileWaiting })
  const found = await metadata.found
  if (!(await agent.copy.start(metadata, found).catch(explainUnreachable))) {
    // etcd is suspended now, so the next attempt waits for the recovery.
    await metadata.close()
    return joinAndStart(options)
  }
  await rememberIdentity(found.id, metadata, options).catch(explainUnreachable)
  const backend = await waitForLog(options, metadata, () => openStorageBackend(options, metadata, tls))
  await waitForLog(options, metadata, () => migrateRecordsAndLogs(options, metadata))
  const childOptions = { ...options, installation: found.id }
  const node = await startStorage({ ...options, tls, childOptions }, { ...backend, metadata, agent })
  member.address = node.address
  return { ...node, superseded: metadata.superseded }
}

/** An attempt to open the logs ends within this time. */
const ATTEMPT_MS = 30_000

/** A node that waits is not registered yet. It records why, because the status would otherwise only show it as down. */
async function waitForLog<T>(options: Options, metadata: Metadata, open: () => Promise<T>): Promise<T> {
  const { node, logger } = options
  const record = (problems: ProcessProblem[]) =>
    recordProcessProblems(metadata, node, problems, systemClock.now(), ATTEMPT_MS).catch(err =>
      logger.debug({ err }, 'cannot record what this node waits for'),
    )
  const opened = await whenReachable(options, () =>
    open().catch(async error => {
      if (!(error instanceof UnreachableError)) throw error
      const what = `${node} is starting, and waits for the log in ${error.service}`
      const doing = `start a majority of ${error.service}; the node's own log says why it cannot connect`
      await record([{ reason: 'LogUnreachable', level: 'risk', what, doing, nodes: [node] }])
      throw error
    }),
  )
  await record([])
  return opened
}

function refuse(): never {
  throw new NotLeading('this node waits for its metadata')
}

/** A node that waits for its metadata refuses every call about a partition. */
const NO_PARTITIONS: StorageNode = {
  detachedStores: refuse,
  leader: refuse,
  replica: refuse,
  standings: refuse,
  report: refuse,
  ends: refuse,
  copyStore: refuse,
  chain: refuse,
  digest: refuse,
  distrust: refuse,
  expect: refuse,
  succeed: refuse,
  successor: () => undefined,
  arrival: () => undefined,
}

export async function startStorageProcess(main: MainProcess): Promise<void> {
  const { channel, pipe, shutdown } = main
  const options = main.options as Options
  const { node, installation, logger } = options
  lockFolderAsChild(options)
  const tls = await readTls(options.tls, logger)
  const metadata = new InstallationGuard(
    { metadata: await openMetadata(options, tls, { leads: true }), clock: systemClock, logger },
    { name: node, isStorage: true, identify: async () => installation },
  )
  await metadata.start()
  const backend = await openStorageBackend(options, metadata, tls)
  const base = await openCommon(
    options,
    await withLeasesOfNode(metadata, node),
    clusterClock(node, 'storage'),
    shutdown,
  )
  const { host, tables, metrics, start } = await buildStorage(base, { ...options, tls }, backend, shutdown)
  // This step runs after the partitions are closed. The main process then does not record an orderly stop.
  shutdown.add(() => {
    if (host.hasUnsavedEntries) throw new Error('a store lacks entries that this process has applied')
  })
  const calls = new CallCounts()
  const methodFor = (name: string, partition: string) => {
    calls.add(partition)
    return METHODS.get(name)
  }
  const serving = { ...base, node: host, router: { methodFor } }
  servePipe({ ...serving, limits: PIPE_LIMITS }, pipe)
  const rpc = createChildRpcServer({ ...serving, tls: options.rpcTransport === 'plain' ? undefined : tls })
  shutdown.add(() => rpc.close())
  const received: Socket[] = []
  const cpu = cpuMeter(base.clock)
  channel.offer({
    // A broken connection closes, and its client connects again.
    accept: socket => void received.push(socket.on('error', () => {})),
    serveAccepted: () => rpc.accept(received.shift()!),
    metrics: () => metricValuesOf([...metrics, ...rpcServerMetrics(rpc)], tables),
    storageLoad: () => ({ ...cpu(), positions: host.positions(), calls: calls.take() }),
    release: partition => host.release(partition),
    adopt: partitions => host.adopt(partitions),
  })
  await start()
}

/**
 * Lets a child hold a lease only while its node is registered. If the main process hangs, nobody can connect to the
 * child, so other nodes must be able to take over its partitions.
 */
async function withLeasesOfNode(metadata: Metadata, node: string): Promise<Metadata> {
  let isRegistered = false
  let lease: Lease | undefined
  // The lease is given up before etcd is asked, and expires there if the call fails.
  const enforce = () => (isRegistered ? undefined : lease?.revoke().catch(() => {}))
  await metadata.watch(nodeKey(node), changes => {
    for (const { key, entry } of changes) if (key === nodeKey(node)) isRegistered = entry !== undefined
    void enforce()
  })
  return {
    get: key => metadata.get(key),
    list: prefix => metadata.list(prefix),
    commit: commit => metadata.commit(commit),
    watch: (prefix, listener) => metadata.watch(prefix, listener),
    close: () => metadata.close(),
    async lease() {
      if (lease && !isRegistered) throw new MetadataUnavailable(`the node ${node} is not registered`)
      lease = await metadata.lease()
      await enforce()
      return lease
    },
  }
}
