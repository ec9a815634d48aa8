/**
 * Defines the commands that run a process. Each function returns the reader of its command's settings. The types of the
 * settings follow from the options, and command.ts passes them to the functions that start the processes.
 */

import type { Command } from 'commander'
import { FatalError } from '../../base/fatal-error.ts'
import { type Distance, shortestLeaseSeconds } from '../../base/network/network-timeouts.ts'
import type { ClusterOptions } from '../adapters/cluster-adapters.ts'
import { type ChangesNatsOptions, changesPlace, natsTls } from '../adapters/nats.ts'
import type { PublishOptions } from '../adapters/publishers.ts'
import type { startNode } from '../embedded.ts'
import type { startServer } from '../server.ts'
import type { startStorageNode } from '../storage/storage-process.ts'
import { chosenRegion, option, type Values } from './options/declaration.ts'
import {
  changesNatsOptions,
  encryptionOptions,
  featureOptions,
  metricsTokenOption,
  publishOptions,
  triggerOptions,
} from './options/features.ts'
import {
  clusterOptions,
  commonOptions,
  dataDirOption,
  embeddedOptions,
  etcdOption,
  installationOption,
  listenOptions,
  logOptions,
  membershipOptions,
  operatorOptions,
  regionOption,
  replicationOptions,
  servingOptions,
  storageOptions,
} from './options/options.ts'
import { natsUrls, natsUrlsOrNone } from './options/parsers.ts'
import { addSettings } from './options/settings.ts'

export type EmbeddedConfig = ReturnType<ReturnType<typeof defineEmbedded>>
export type ServerConfig = ReturnType<ReturnType<typeof defineServer>>
export type StorageConfig = ReturnType<ReturnType<typeof defineStorage>>
export type OperatorConfig = ReturnType<ReturnType<typeof defineOperator>>
export type NodeConfig = EmbeddedConfig | ServerConfig | StorageConfig | OperatorConfig

/** The compiler refuses an option that its process does not know by that name, unless it is listed as read here. */
export type CheckedNames = ReadHere<
  | Exclude<keyof EmbeddedConfig, keyof Parameters<typeof startNode>[0]>
  | Exclude<keyof ServerConfig, keyof Parameters<typeof startServer>[0] | keyof ClusterOptions>
  | Exclude<keyof StorageConfig, keyof Parameters<typeof startStorageNode>[0]>
>
type ReadHere<
  Name extends 'role' | 'config' | 'logLevel' | 'forTests' | 'seeding' | 'nats' | `${'tls' | 'changes'}${string}`,
> = Name

/** What the variables of OpenTelemetry and AWS say. */
export type Environment = { traces: boolean; s3Endpoint(own: { port: number; httpsPort?: number }): string | undefined }

export const API_PORT = 8000
/** The hosts that triggers may call by default in embedded mode. */
const LOOPBACK = ['localhost', '127.0.0.1', '::1']
/** The prefix of NATS subjects in embedded mode. */
const PREFIX = 'tavola'
const PUBLISHED_ON = 'NATS servers on which stream records are published'

export function defineEmbedded(command: Command, { traces, s3Endpoint }: Environment) {
  const read = addSettings(command, [
    ...listenOptions(API_PORT),
    metricsTokenOption(),
    dataDirOption(),
    ...embeddedOptions(),
    ...servingOptions({ splitRate: 0, backupStore: 'backups/ in the data folder' }),
    ...commonOptions(),
    regionOption(),
    ...triggerOptions(LOOPBACK),
    option('--nats <urls>', PUBLISHED_ON, natsUrls).helpGroup('Streams:'),
    ...changesNatsOptions(),
    ...publishOptions(1),
    ...featureOptions(),
  ])
  return () => {
    const { inMemory, dataDir, seed = [], seedSet, ...options } = read()
    if (options.forTests) refuseDurableOptions(command)
    const publishedOn = placeOfChanges(command, options, options.nats, PREFIX, undefined)
    return {
      ...options,
      role: 'embedded' as const,
      traces,
      s3Endpoint: options.s3Endpoint ?? s3Endpoint(options),
      console: options.console ?? 'on',
      publish: publishing(options, publishedOn),
      publishedOn,
      triggerNats: publishedOn,
      seeding: { paths: seed, values: seedSet, region: chosenRegion(command) },
      dataDir: inMemory || options.forTests ? undefined : dataDir,
    }
  }
}

/** A server that can be reset must hold nothing that anybody expects to be kept. The image sets TAVOLA_DATA_DIR. */
function refuseDurableOptions(command: Command): void {
  const isGiven = (name: string) => ['cli', 'config'].includes(command.getOptionValueSource(name) ?? '')
  const { backupStore, nats } = command.opts()
  if (isGiven('dataDir') || backupStore || nats)
    command.error('error: --for-tests keeps nothing, so it cannot be used with --data-dir, --backup-store or --nats')
}

export function defineServer(command: Command, { traces, s3Endpoint }: Environment) {
  command.description('Runs an API server of a cluster.')
  const nats = option('--nats <urls>', 'NATS servers for triggers with a NATS target', natsUrls)
  const declared = [
    ...listenOptions(API_PORT),
    metricsTokenOption(),
    ...servingOptions({ splitRate: 3000, backupStore: 'backups/ in --data-dir, if that is given' }),
    etcdOption(),
    ...membershipOptions(),
    ...clusterOptions(),
    ...commonOptions(),
    regionOption(),
    ...replicationOptions(),
    dataDirOption('folder of backups and buckets, the same for all servers'),
    installationOption(),
    ...triggerOptions([]),
    nats.helpGroup('Triggers:'),
    changesNatsOption(),
    ...changesNatsOptions(),
    ...featureOptions(),
  ]
  const read = addSettings(command, declared, ['etcd'])
  return () => {
    const options = read()
    refuseShortLease(command, options)
    const { nats: servers, prefix, tls, dataDir } = options
    const source = command.getOptionValueSource('dataDir')
    return {
      ...options,
      role: 'server' as const,
      traces,
      s3Endpoint: options.s3Endpoint ?? s3Endpoint(options),
      publishedOn: placeOfChanges(command, options, options.changesNats ?? servers, prefix, tls),
      triggerNats: servers && { servers, prefix, ...natsTls(servers, tls) },
      // The container image sets TAVOLA_DATA_DIR=/data, which says nothing about a folder that all servers share.
      isDataDirImplicit: source === 'default' || (source === 'env' && dataDir === '/data'),
    }
  }
}

/** With a shorter lease, every election of etcd could depose all leaders. */
function refuseShortLease(command: Command, { leaseSeconds, roundTripMs }: Distance & { leaseSeconds?: number }): void {
  const shortest = shortestLeaseSeconds({ roundTripMs })
  if (leaseSeconds !== undefined && leaseSeconds < shortest)
    command.error(
      `error: with --round-trip-ms ${roundTripMs}, --lease-seconds must be at least ${shortest}, so that a lease outlasts an election of etcd`,
    )
}

/** Storage nodes and the operator begin with these options. */
const probeOptions = () => [...listenOptions(9090, ' for health and metrics'), metricsTokenOption()]

export function defineStorage(command: Command, { traces }: Environment) {
  command.description('Runs a storage node of a cluster.')
  const declared = [
    ...probeOptions(),
    ...logOptions(),
    ...storageOptions(),
    etcdOption(),
    ...membershipOptions(),
    ...clusterOptions(),
    ...commonOptions(),
    regionOption(),
    dataDirOption(),
    installationOption(),
    changesNatsOption(),
    ...changesNatsOptions(),
    ...publishOptions(3),
    ...encryptionOptions(),
  ]
  const read = addSettings(command, declared, ['etcd', 'node'])
  return () => {
    const options = read()
    refuseShortLease(command, options)
    const publish = publishing(
      options,
      placeOfChanges(command, options, options.changesNats ?? options.nats, options.prefix, options.tls),
    )
    return { ...options, role: 'storage' as const, traces, publish }
  }
}

export function defineOperator(command: Command, { traces }: Environment) {
  command.description(
    'Runs the Kubernetes operator, which creates tables and storage pods for Table resources. The Helm chart starts it.',
  )
  const declared = [
    ...probeOptions(),
    etcdOption(),
    ...clusterOptions(),
    ...logOptions(),
    ...operatorOptions(),
    ...commonOptions(),
    regionOption(),
    ...encryptionOptions(),
  ]
  const read = addSettings(command, declared, ['etcd', 'api'])
  return () => ({ ...read(), role: 'operator' as const, traces })
}

function changesNatsOption() {
  return option('--changes-nats <urls>', `${PUBLISHED_ON}, or none`, natsUrlsOrNone)
    .default(undefined, 'the servers of --nats')
    .helpGroup('Streams:')
}

/** Returns undefined if changes are not published. */
function placeOfChanges(
  command: Command,
  settings: ChangesNatsOptions,
  urls: string[] | undefined,
  prefix: string,
  files: ClusterOptions['tls'],
) {
  try {
    return urls?.length ? { ...changesPlace(urls, settings, files), prefix } : undefined
  } catch (error) {
    if (!(error instanceof FatalError)) throw error
    return command.error(`error: ${error.message}`)
  }
}

function publishing(
  settings: Values<ReturnType<typeof publishOptions | typeof changesNatsOptions>[number]>,
  place: ReturnType<typeof placeOfChanges>,
): PublishOptions | undefined {
  const { changesReplicas: replicas, changesLimitHours: limitHours, changesEncrypt: isEncrypted } = settings
  const { changesRetentionHours: retentionHours, changesRetentionMb: retentionMb } = settings
  return place && { ...place, replicas, retentionHours, retentionMb, limitHours, ...(isEncrypted && { isEncrypted }) }
}
