/** Reads the settings from the command line, the environment and a file. options.ts describes each of them. */

import { readFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'
import { Command, InvalidArgumentError, type Option } from 'commander'
import type { AdmissionOptions } from '../../gateway/admission/options.ts'
import type { ConsoleOptions } from '../../gateway/http/console.ts'
import type { Credentials } from '../../gateway/signing/sign.ts'
import type { ScalingOptions } from '../../services/autoscaling/service.ts'
import type { TriggerOptions } from '../../services/triggers/service.ts'
import type { ClusterOptions, LogOptions } from '../adapters/cluster-adapters.ts'
import { natsTls, type PublishOptions } from '../adapters/nats.ts'
import type { AccessSettings } from '../api/access.ts'
import type { ProcessCount } from '../workers/load.ts'
import { readConfigFile } from './config-file.ts'
import { arrangeHelp, checkCommandName } from './help.ts'
import { translateLocalFlags } from './local-flags.ts'
import { accessOptions, metricsTokenOption } from './options/access.ts'
import { capacityOptions } from './options/capacity.ts'
import { consoleOptions } from './options/console.ts'
import { encryptionOptions } from './options/encryption.ts'
import {
  adminOptions,
  clusterOptions,
  commonOptions,
  flag,
  integer,
  listenOptions,
  operatorOptions,
  option,
  publishOptions,
  servingOptions,
  storageOptions,
  triggerOptions,
  urls,
} from './options/options.ts'
import { awsCredentials, scalingOptions, type UsageConfig, usageCommand } from './options/scaling.ts'
import type { ApiOptions } from './tools/api-client.ts'
import { addToolCommands, type ToolOptions } from './tools/commands.ts'
import { addTransferCommands, type TransferConfig } from './transfer/commands.ts'

type Common = {
  region: string
  logLevel: string
  /** Whether traces are sent. The OpenTelemetry SDK reads their destination from the OTEL_* variables. */
  traces: boolean
  host: string
  port: number
}

type Serving = ScalingOptions &
  ConsoleOptions &
  AdmissionOptions &
  TriggerOptions &
  AccessSettings & {
    processes: ProcessCount
    partitions: number
    splitBytes: number
    splitRate: number
    backupStore: string | undefined
    adoptBackups?: boolean
    buckets: string | undefined
    s3Endpoint: string | undefined
    s3Region: string | undefined
  }

type Publishing = {
  /** Undefined if changes are not published. */
  publish: PublishOptions | undefined
}

type PublishSettings = {
  changesReplicas: number
  changesRetentionHours: number
  changesRetentionMb?: number
  changesLimitHours: number
}

export type EmbeddedConfig = Common &
  Serving &
  Publishing & {
    role: 'embedded'
    indexLagMs?: number
    seedPaths: string[]
    forTests: boolean
    /** Undefined keeps everything in memory. */
    dataDir: string | undefined
  }

export type ServerConfig = Common &
  Serving &
  ClusterOptions & {
    role: 'server'
    installation?: string
    zone: string
    replicas: number
    repairAfterSeconds: number
    dataDir: string
    isDataDirImplicit: boolean
  }

export type StorageConfig = Common &
  ClusterOptions &
  LogOptions &
  Publishing & {
    role: 'storage'
    installation?: string
    processes: ProcessCount
    node: string
    zone: string
    pool: string
    copyRate: number
    scrubRate: number
    rpcHost: string
    rpcPort: number
    advertise: string | undefined
  }

export type OperatorConfig = Common &
  ClusterOptions &
  Omit<LogOptions, 'dataDir'> & {
    role: 'operator'
    api: string
    metricsTokenFile?: string
    apiCa?: string
    apiCert?: string
    apiKey?: string
    clientEndpoint?: string
    clientCa?: string
    auth: 'open' | 'permissive' | 'required'
    sharedNamespaces?: string[]
    poolNamespaces?: string[]
    secretNamespaces?: string[]
    namespace: string | undefined
    watchNamespaces: string[] | undefined
    kubeconfig: string | undefined
    image: string
    imagePullPolicy: string | undefined
    poolNodes: number
    poolSize: string
    poolStorageClass: string | undefined
    storageTlsSecret: string | undefined
    /** The operator validates these settings. */
    storagePods: { [name: string]: unknown }
    scaling?: object
  }

/** The settings of a command that inspects or changes a cluster. */
export type AdminConfig = Omit<ClusterOptions, 'etcd'> &
  ApiOptions & {
    /** Without it, the command calls the API with `credentials`. */
    etcd?: string[]
    credentials: Credentials
    role: 'status' | 'drain' | 'undrain' | 'tool'
    /** The settings of `top`, `sql` or `support`. */
    tool?: ToolOptions
    logLevel: string
    /** The node to drain or undrain. */
    target: string
    wait: boolean
    json: boolean
    /** Whether the status lists every partition. */
    partitions: boolean
  }

/** The settings of a long-running process. */
export type NodeConfig = EmbeddedConfig | ServerConfig | StorageConfig | OperatorConfig

export type Config = NodeConfig | AdminConfig | UsageConfig | TransferConfig

const API_PORT = 8000
/** The hosts that triggers may call by default in embedded mode. */
const LOOPBACK = ['localhost', '127.0.0.1', '::1']
/** The prefix of NATS subjects in embedded mode. */
const PREFIX = 'tavola'

type Accept = (config: Config) => void
type StoredOptions = Omit<StorageConfig, 'publish'> & PublishSettings & { changesNats?: string[] }
type TlsOptions = { tlsCa?: string; tlsCert?: string; tlsKey?: string }

/** Prints and exits on `--help`, `--version` and misuse. */
export function readConfig(argv: string[]): Config {
  let config: Config | undefined
  forgetServices(process.env)
  const program = createProgram(parsed => (config = parsed))
  checkCommandName(program, argv[2])
  program.parse(translateLocalFlags(program, argv.slice(2)), { from: 'user' })
  return config!
}

/** Defines the commands. Parsing a command line calls `accept` with its settings. */
export function createProgram(accept: Accept): Command {
  const { version } = JSON.parse(readFileSync(findPackageJSON(import.meta.url)!, 'utf8')) as { version: string }
  const program = new Command('tavola')
    .description('Serves the DynamoDB API from a local data folder. The subcommands run and manage a cluster.')
    .version(version, '-v, --version')
    .enablePositionalOptions()
  defineEmbedded(program, accept)
  defineServer(program.command('server'), accept)
  defineStorage(program.command('storage'), accept)
  defineOperator(program.command('operator'), accept)
  defineAdminCommands(program, version, accept)
  addTransferCommands(program, awsCredentials(process.env), (command, config) => {
    refuseMisplacedOptions(command)
    accept(config)
  })
  arrangeHelp(program)
  return program
}

function defineEmbedded(command: Command, accept: Accept): void {
  listenOptions(command, API_PORT, '')
    .addOption(dataDirOption())
    .addOption(
      option('--in-memory [yes]', 'keep no files: everything is gone when the process ends')
        .argParser(flag)
        .default(false),
    )
    .addOption(
      option('--seed <path>', 'template, file or folder that is loaded into a new database; can be repeated').argParser(
        (path, earlier: string[] = []) => [...earlier, path],
      ),
    )
    .addOption(
      option('--for-tests [yes]', 'keep no files, start over at each line "reset" on stdin, and end when stdin does')
        .argParser(flag)
        .default(false),
    )
    .addOption(
      option('--index-lag-ms <n>', 'make global indexes lag behind writes by this long, as they can in a cluster')
        .argParser(integer(0, 10_000))
        .default(undefined, 'reads wait for the index'),
    )
  commonOptions(servingOptions(command, 0))
  triggerOptions(command.optionsGroup('Streams and triggers:'), LOOPBACK)
  publishOptions(command, option('--nats <urls>', 'NATS servers on which stream records are published'), 1)
  featureOptions(command)
  command.action(() => accept(embedded(command)))
}

function defineServer(command: Command, accept: Accept): void {
  command.description('Runs an API server of a cluster.')
  commonOptions(clusterOptions(servingOptions(listenOptions(command, API_PORT, ''), 3000)))
    .addOption(option('--replicas <n>', 'replicas of each partition').argParser(integer(1, 7)).default(3))
    .addOption(
      option(
        '--repair-after-seconds <n>',
        'seconds that a storage node may be down before its replicas are rebuilt elsewhere',
      )
        .argParser(integer(1, 1_000_000))
        .default(600),
    )
    .addOption(dataDirOption('folder of backups and buckets, the same for all servers'))
    .addOption(installationOption())
  triggerOptions(command.optionsGroup('Triggers:'), []).addOption(
    option('--nats <urls>', 'NATS servers for triggers with a NATS target').argParser(urls('nats:', 'tls:')),
  )
  featureOptions(command)
  command.action(() => accept(served(command)))
}

/** Adds the options of the features that the embedded server and API servers share. */
function featureOptions(command: Command): void {
  accessOptions(command.optionsGroup('Access control:'))
  capacityOptions(command.optionsGroup('Capacity and usage:'))
  scalingOptions(command)
  encryptionOptions(command.optionsGroup('Encryption at rest:'))
  consoleOptions(command.optionsGroup('Web console:'))
}

function defineStorage(command: Command, accept: Accept): void {
  command.description('Runs a storage node of a cluster.')
  commonOptions(clusterOptions(storageOptions(statusPortOptions(command))))
    .addOption(dataDirOption())
    .addOption(installationOption())
  const nats = option('--changes-nats <urls>', 'NATS servers on which stream records are published')
  publishOptions(command.optionsGroup('Streams:'), nats.default(undefined, 'those of --nats'), 3)
  encryptionOptions(command.optionsGroup('Encryption at rest:'))
  const required = ({ log }: StoredOptions) => ['etcd', 'node', ...(log === 'jetstream' ? ['nats'] : [])]
  command.action(() => accept(stored(settings(command, required))))
}

function defineOperator(command: Command, accept: Accept): void {
  command.description('Runs the Kubernetes operator, which creates tables and storage pods for Table resources.')
  commonOptions(operatorOptions(clusterOptions(statusPortOptions(command))))
  const required = ({ log }: OperatorConfig) => ['etcd', 'api', ...(log === 'jetstream' ? ['nats'] : [])]
  command.action(() => accept({ ...settings(command, required), role: 'operator' }))
}

function statusPortOptions(command: Command): Command {
  return listenOptions(command, 9090, ' for health and metrics').addOption(metricsTokenOption())
}

function installationOption(): Option {
  return option('--installation <id>', 'ID that etcd must hold, as `tavola status --json` shows it').argParser(uuid)
}

function uuid(text: string): string {
  if (/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text)) return text.toLowerCase()
  throw new InvalidArgumentError('It must be a UUID.')
}

function dataDirOption(description = 'folder of the durable files'): Option {
  return option('--data-dir <folder>', description).default('./data')
}

function defineAdminCommands(program: Command, version: string, accept: Accept): void {
  for (const [role, description] of ADMIN) {
    const admin = program.command(role).description(description)
    adminOptions(admin, role).action((target: unknown) => {
      const node = typeof target === 'string' ? target : ''
      const options = settings<AdminConfig>(admin, () => (role === 'status' ? [] : ['etcd']))
      accept({ ...options, role, target: node, credentials: awsCredentials(process.env) })
    })
  }
  addToolCommands(program, (command, tool) => {
    const options = settings<AdminConfig & Omit<ToolOptions, 'tool'>>(command, () => [])
    accept({ ...options, role: 'tool', tool: { ...options, tool, version }, credentials: awsCredentials(process.env) })
  })
  const usage = usageCommand(program).action(() => {
    accept({ ...settings<UsageConfig>(usage, () => []), role: 'usage', credentials: awsCredentials(process.env) })
  })
}

const ADMIN = [
  ['status', 'Shows the state of the cluster, its problems and the repairs in progress.'],
  ['drain', 'Moves all replicas off a storage node.'],
  ['undrain', 'Lets a drained storage node hold replicas again.'],
] as const

function embedded(command: Command): EmbeddedConfig {
  type Options = Omit<EmbeddedConfig, 'publish'> &
    PublishSettings & { nats?: string[]; inMemory: boolean; seed?: string[] }
  const { inMemory, dataDir, seed = [], ...options } = settings<Options>(command, () => [])
  if (options.forTests) refuseDurableOptions(command)
  const publish = publishing(options, options.nats, PREFIX, undefined)
  const triggerNats = options.nats && { servers: options.nats, prefix: PREFIX }
  return {
    ...options,
    console: options.console ?? 'on',
    role: 'embedded',
    publish,
    triggerNats,
    seedPaths: seed,
    dataDir: inMemory || options.forTests ? undefined : dataDir,
  }
}

/** A server that can be reset must hold nothing that anybody expects to be kept. The image sets TAVOLA_DATA_DIR. */
function refuseDurableOptions(command: Command): void {
  const isGiven = (name: string) => ['cli', 'config'].includes(command.getOptionValueSource(name) ?? '')
  const { backupStore, nats } = command.opts()
  if (isGiven('dataDir') || backupStore || nats)
    command.error('error: --for-tests keeps nothing, so it cannot be used with --data-dir, --backup-store or --nats')
}

function served(command: Command): ServerConfig {
  const options = settings<ServerConfig & { nats?: string[] }>(command, () => ['etcd'])
  const source = command.getOptionValueSource('dataDir')
  // The container image sets TAVOLA_DATA_DIR=/data, which says nothing about a folder that all servers share.
  const isDataDirImplicit = source === 'default' || (source === 'env' && options.dataDir === '/data')
  const { nats: servers, prefix, tls } = options
  const triggerNats = servers && { servers, prefix, ...natsTls(servers, tls) }
  return { ...options, role: 'server', triggerNats, isDataDirImplicit }
}

function stored(options: StoredOptions): StorageConfig {
  const servers = options.changesNats ?? options.nats
  return { ...options, role: 'storage', publish: publishing(options, servers, options.prefix, options.tls) }
}

function publishing(
  settings: PublishSettings,
  servers: string[] | undefined,
  prefix: string,
  files: ClusterOptions['tls'],
): PublishOptions | undefined {
  if (!servers) return undefined
  const { changesReplicas: replicas, changesLimitHours: limitHours } = settings
  const { changesRetentionHours: retentionHours, changesRetentionMb: retentionMb } = settings
  return { servers, ...natsTls(servers, files), prefix, replicas, retentionHours, retentionMb, limitHours }
}

/** Returns the command's options. It exits if one that `required` names is missing. */
function settings<C extends { logLevel: string }>(command: Command, required: (options: C) => string[]): C {
  refuseMisplacedOptions(command)
  const { config } = command.opts<{ config?: string }>()
  if (config !== undefined) readConfigFile(command, config)
  const { config: _, tlsCa, tlsCert, tlsKey, ...options } = command.opts<C & TlsOptions & { config?: string }>()
  const missing = required(command.opts<C>()).filter(name => !Object.hasOwn(options, name))
  if (missing.length > 0) command.error(`error: ${missing.map(name => `--${name}`).join(' and ')} must be given`)
  const tls = [tlsCa, tlsCert, tlsKey].some(Boolean)
  if (tls && !(tlsCa && tlsCert && tlsKey))
    command.error('error: --tls-ca, --tls-cert and --tls-key must be given together')
  const files = tls ? { ca: tlsCa, certificate: tlsCert, key: tlsKey } : undefined
  return {
    s3Endpoint: defaultS3Endpoint(process.env, command.opts()),
    ...options,
    tls: files,
    traces: wantsTraces(process.env),
  } as unknown as C
}

/** The main command has options with the same names and would silently consume them. */
function refuseMisplacedOptions(command: Command): void {
  const { parent } = command
  const misplaced = parent?.options.find(option => parent.getOptionValueSource(option.attributeName()) === 'cli')
  if (misplaced) command.error(`error: --${misplaced.name()} must come after ${command.name()}`)
}

/** AWS_ENDPOINT_URL applies to all services. If it has one of Tavola's ports, it is meant for DynamoDB clients. */
function defaultS3Endpoint(
  variables: NodeJS.ProcessEnv,
  own: { port?: number; httpsPort?: number },
): string | undefined {
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL = '' } = variables
  if (AWS_ENDPOINT_URL_S3) return AWS_ENDPOINT_URL_S3
  const url = URL.parse(AWS_ENDPOINT_URL)
  if (!url) return undefined
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  return [API_PORT, own.port, own.httpsPort].includes(port) ? undefined : AWS_ENDPOINT_URL
}

/** Tracing is on if one of OpenTelemetry's variables selects an exporter and none disables it. */
function wantsTraces(variables: NodeJS.ProcessEnv): boolean {
  const { OTEL_SDK_DISABLED, OTEL_TRACES_EXPORTER } = variables
  if (OTEL_SDK_DISABLED?.trim().toLowerCase() === 'true' || OTEL_TRACES_EXPORTER?.trim() === 'none') return false
  const { OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT } = variables
  return [OTEL_TRACES_EXPORTER, OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT].some(Boolean)
}

/** For a Service named `tavola`, Kubernetes sets `TAVOLA_PORT=tcp://10.96.0.7:8000`. That is not meant as an option. */
function forgetServices(variables: NodeJS.ProcessEnv): void {
  for (const name of ['TAVOLA_PORT', 'TAVOLA_RPC_PORT']) if (variables[name]?.includes('://')) delete variables[name]
}
