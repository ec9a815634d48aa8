/** The adapters of a cluster: metadata in etcd, the partitions' logs in NATS JetStream or in etcd. */

import { isDeepStrictEqual } from 'node:util'
import { Periodic } from '../../base/async/periodic.ts'
import { recent } from '../../base/async/recent.ts'
import { systemClock } from '../../base/clock.ts'
import { FatalError, UnreachableError } from '../../base/fatal-error.ts'
import { readPem } from '../../base/files/text-file.ts'
import type { Logger } from '../../base/logger.ts'
import { type Distance, networkTimeouts } from '../../base/network/network-timeouts.ts'
import { QUORUM_CACHE_MS } from '../../base/network/quorum.ts'
import { quorumProblems } from '../../cluster/controller/quorum-status.ts'
import { type Tls, tlsOptions } from '../../cluster/rpc/tls.ts'
import { fullLogReporter } from '../../cluster/state/health/full-etcd.ts'
import { madeLogs } from '../../cluster/state/installation/made-logs.ts'
import { isRenewedLog, partitionOfLog, STORE_MADE } from '../../cluster/state/records.ts'
import { zoneForLog } from '../../cluster/state/tables/placement.ts'
import { RocksEngine } from '../../engine/store/engines/rocksdb/rocksdb.ts'
import { EtcdClient } from '../../ports/etcd/client.ts'
import { EtcdLogStore } from '../../ports/log/etcd/etcd.ts'
import type { NatsOptions } from '../../ports/log/jetstream/connection.ts'
import { JetStreamLogStore } from '../../ports/log/jetstream/jetstream.ts'
import type { DirectoryOptions } from '../../ports/log/jetstream/places/directory.ts'
import { type LogStore, LogUnavailable } from '../../ports/log/log.ts'
import { EtcdMetadata } from '../../ports/metadata/etcd/etcd.ts'
import { CREATED_STORES } from '../../ports/metadata/keys.ts'
import { type Metadata, MetadataUnavailable } from '../../ports/metadata/metadata.ts'
import { NatsMembers } from '../../ports/nats/members.ts'
import type { StorageBackend } from '../storage/storage-host.ts'
import { partitionsFolder } from './data-folder.ts'
import { openLogSpace } from './log-space.ts'
import { natsTls } from './nats.ts'
import { tlsFailure } from './tls-failure.ts'

/** Paths of PEM files. */
export type TlsFiles = { ca: string; certificate: string; key: string }

export type ClusterOptions = Distance & {
  etcd: string[]
  /** The prefix of the cluster's keys in etcd and subjects in NATS. */
  prefix: string
  /** By default, it follows from the round trip. */
  leaseSeconds?: number
  tls: TlsFiles | undefined
}

export type LogOptions = {
  log: 'jetstream' | 'etcd'
  zone: string
  nats?: string[]
  /** The members of a separate etcd for logs. */
  logEtcd?: string[]
  /** The number of replicas of each JetStream stream. */
  logReplicas: number
  /** The `max_file_store` of the NATS servers, in MiB. */
  natsStoreMb?: number
  /** The URLs of the NATS servers' monitoring ports. */
  natsMonitors?: string[]
  dataDir: string
  logger: Logger
}

/** Certificate files are read again at this interval. */
const RENEWAL_MS = 30_000

/** Reads the certificates, and updates the returned object when the files are renewed. Errors: FatalError. */
export async function readTls(
  files: TlsFiles | undefined,
  logger: Logger,
  intervalMs = RENEWAL_MS,
): Promise<Tls | undefined> {
  if (!files) return undefined
  const tls = await readFiles(files)
  const renew = async () => {
    const renewed = await readFiles(files)
    if (!isDeepStrictEqual(renewed, tls)) Object.assign(tls, renewed)
  }
  const failed = (error: Error) =>
    logger.warn({ err: error }, 'cannot load the renewed certificates; keeping the old ones')
  new Periodic(systemClock, intervalMs, renew, failed).start()
  return tls
}

/** Errors: FatalError. */
async function readFiles(files: TlsFiles): Promise<Tls> {
  const read = (path: string) =>
    readPem(path).catch((error: Error) => {
      throw new FatalError(`The file ${path} cannot be read: ${error.message}.`)
    })
  const tls = { ca: await read(files.ca), certificate: await read(files.certificate), key: await read(files.key) }
  const { createSecureContext } = await import('node:tls')
  try {
    createSecureContext(tlsOptions(tls))
    return tls
  } catch (error) {
    const { ca, certificate, key } = files
    throw new FatalError(
      `The certificates can't be used (${(error as Error).message}): see that ${certificate} and ${key} make a pair, and that these and ${ca} are PEM.`,
    )
  }
}

/** Errors: UnreachableError; FatalError, if the certificates are refused. */
export async function openMetadata(
  options: ClusterOptions,
  tls: Tls | undefined,
  { leads = false } = {},
): Promise<Metadata> {
  const { etcd: endpoints, prefix, leaseSeconds = networkTimeouts(options).leaseSeconds } = options
  const metadata = new EtcdMetadata({
    ...etcdOptions(options, tls),
    prefix: `${prefix}/`,
    leaseSeconds,
    leads,
    clock: systemClock,
  })
  try {
    await metadata.get('version')
    return metadata
  } catch (error) {
    const [problem] = quorumProblems({ ...(await metadata.quorum()), store: 'metadata' })
    await metadata.close()
    if (!(error instanceof MetadataUnavailable)) throw error
    const refusal = await refused(endpoints, 'https:', tls)
    const reason = refusal ?? (problem?.level === 'down' ? problem.what : error.message)
    const message = `etcd cannot be reached at ${endpoints.join(', ')} (${reason}). See that it runs, that most of its members do, and that --etcd says where. If most are gone for good, replace it with an empty one and run \`tavola recover\`.`
    throw refusal ? new FatalError(message) : new UnreachableError('etcd', message)
  }
}

/** Errors: FatalError, if the log can't be reached, RocksDB not be loaded, or the data folder not be used. */
export async function openStorageBackend(
  options: ClusterOptions & LogOptions,
  metadata: Metadata,
  tls: Tls | undefined,
): Promise<StorageBackend> {
  const engine = new RocksEngine(options.logger)
  engine.preferRequests()
  const folder = await partitionsFolder(options.dataDir)
  const logs = await openLogs(options, metadata, tls)
  const logService = logServiceOf(options, tls)
  const logSpace = openLogSpace(options, logs)
  return {
    logs,
    logService,
    logSpace,
    engine,
    folder,
    diskMetrics: { folder: options.dataDir },
  }
}

/** Errors: FatalError, if the log can't be reached. */
export async function openLogs(
  options: ClusterOptions & LogOptions,
  metadata: Metadata,
  tls: Tls | undefined,
): Promise<LogStore> {
  const { log, prefix, nats = [], logReplicas: replicas, logEtcd: etcd = options.etcd } = options
  const made = async (partition: string) =>
    isRenewedLog(partition) ||
    (await metadata.list(CREATED_STORES + partition)).some(({ value }) => value === STORE_MADE)
  try {
    if (log === 'etcd')
      return await EtcdLogStore.open({
        ...etcdOptions({ ...options, etcd }, tls),
        prefix: `${prefix}-log/`,
        made,
        onFull: fullLogReporter(metadata, systemClock),
      })
    return await JetStreamLogStore.open({
      ...natsLogsOf(options),
      clock: systemClock,
      logger: options.logger,
      made,
      // Between distant sites, each log needs a stream whose leader can follow that of its partition.
      mayShare: async () => !options.roundTripMs,
      limitBytes: options.natsStoreMb && options.natsStoreMb * 1024 ** 2,
      zoneFor: async name => (replicas > 1 ? zoneForLog(metadata, partitionOfLog(name)) : undefined),
      zone: options.zone,
      expected: () => madeLogs(metadata),
    })
  } catch (error) {
    if (!(error instanceof LogUnavailable)) throw error
    const [name, places] = log === 'etcd' ? ['etcd', etcd] : ['NATS', nats]
    // NATS connections start in plain text, so a direct TLS handshake cannot diagnose them.
    const refusal = log === 'etcd' ? await refused(places, 'https:', tls) : undefined
    const reason = refusal ?? error.message
    const message = `The log in ${name} cannot be reached at ${places.join(', ')} (${reason}). See that it runs${log === 'etcd' ? '' : ' with JetStream'}, and that --${log === 'etcd' ? 'log-etcd, or --etcd,' : 'nats'} says where.`
    throw refusal ? new FatalError(message) : new UnreachableError(name, message)
  }
}

export function natsLogsOf(options: ClusterOptions & LogOptions): NatsOptions & DirectoryOptions {
  const { nats: servers = [], prefix, logReplicas: replicas, roundTripMs } = options
  return { servers, ...natsTls(servers, options.tls), prefix, replicas, roundTripMs }
}

/** Returns undefined if the logs share the etcd of the metadata, whose members the status already covers. */
function logServiceOf(options: ClusterOptions & LogOptions, tls: Tls | undefined): StorageBackend['logService'] {
  const { log, logEtcd: etcd = options.etcd, nats: servers = [], prefix, roundTripMs } = options
  if (log === 'etcd')
    return isDeepStrictEqual(etcd, options.etcd) ? undefined : new EtcdClient(etcdOptions({ ...options, etcd }, tls))
  const { natsMonitors: monitors, logReplicas: replicas, logger } = options
  const place = { servers, ...natsTls(servers, options.tls), roundTripMs, monitors, replicas, logger }
  const members = new NatsMembers(place, `${prefix}.log.>`)
  return { quorum: recent(systemClock, QUORUM_CACHE_MS, () => members.read()), close: () => members.close() }
}

/** TLS is used only with https URLs. */
function etcdOptions({ etcd: endpoints, roundTripMs }: ClusterOptions, tls: Tls | undefined) {
  return { endpoints, roundTripMs, ...(endpoints.some(url => url.startsWith('https:')) && { tls }) }
}

/** Returns the first TLS handshake failure among the URLs with this protocol. */
async function refused(urls: string[], protocol: string, tls: Tls | undefined): Promise<string | undefined> {
  for (const url of urls.filter(url => url.startsWith(protocol))) {
    const reason = await tlsFailure(url, tls)
    if (reason) return reason
  }
  return undefined
}
