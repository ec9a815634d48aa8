/** The options of the commands and the parsers of their values. `npm run docs` lists them in docs/reference/configuration.md. */
import { fileURLToPath } from 'node:url'
import { type Command, Help, InvalidArgumentError, Option } from 'commander'
import { LOG_LEVELS } from '../logger.ts'

const MAX_PROCESSES = 256
const NO_ZONE = 'zone'

/** Creates an option that can also be set by an environment variable. */
export function option(flags: string, description: string): Option {
  const option = new Option(flags, description)
  return option.env(`TAVOLA_${option.name().toUpperCase().replaceAll('-', '_')}`)
}

export function commonOptions(command: Command): Command {
  return command
    .addOption(
      option('--config <file>', 'YAML or JSON file with options; flags and environment variables take precedence'),
    )
    .addOption(
      option('--region <region>', 'region in ARNs; tables created under another --region are not served')
        .argParser(region)
        .default('us-east-1'),
    )
    .addOption(
      option('--log-level <level>', 'lowest level of the JSON log lines on stderr').choices(LOG_LEVELS).default('warn'),
    )
    .addHelpText('after', '\nEach option is also an environment variable, such as TAVOLA_PORT or TAVOLA_DATA_DIR.')
    .configureHelp({ optionDescription })
    .allowExcessArguments(false)
}

/** Commander omits a default that has a description but no value. */
function optionDescription(described: Option): string {
  const value = described.defaultValue ?? described.defaultValueDescription
  return new Help().optionDescription(Object.create(described, { defaultValue: { value } }))
}

export function listenOptions(command: Command, port: number, what: string): Command {
  return command
    .addOption(option('--port <port>', `port to listen on${what}`).argParser(integer(0, 65_535)).default(port))
    .addOption(option('--host <host>', `address to listen on${what}`).default('127.0.0.1'))
}

const GIB = 1024 ** 3

/** Adds the options of API servers. `splitRate` is the default of --split-rate. */
export function servingOptions(command: Command, splitRate: number): Command {
  return command
    .addOption(
      option('--processes <n>', 'number of processes that handle requests, or auto to follow the load')
        .argParser(processCount)
        .default('auto'),
    )
    .addOption(option('--partitions <n>', 'partitions per new table').argParser(integer(1, 1024)).default(1))
    .addOption(
      option('--split-bytes <n>', 'split a partition that holds more bytes of items than this')
        .argParser(integer(1, Number.MAX_SAFE_INTEGER))
        .default(10 * GIB, '10 GiB'),
    )
    .addOption(
      option('--split-rate <n>', 'split a partition that gets more requests per second than this; 0 disables it')
        .argParser(integer(0, 1_000_000))
        .default(splitRate),
    )
    .addOption(
      option('--backup-store <url>', 'where backups are kept: file:///folder or s3://bucket/prefix')
        .argParser(store)
        .default(undefined, 'backups/ in the data folder'),
    )
    .addOption(
      option('--adopt-backups [yes]', 'take over the backups that a lost installation left in the store').argParser(
        flag,
      ),
    )
    .addOption(
      option('--buckets <url>', 'buckets of exports and imports: file:///folder, or s3: for real ones')
        .argParser(buckets)
        .default(undefined, 'buckets/ in the data folder'),
    )
    .addOption(
      option('--s3-endpoint <url>', 'URL of an S3-compatible server to use instead of AWS').argParser(
        url('http:', 'https:'),
      ),
    )
    .addOption(option('--s3-region <region>', 'region of the S3 buckets, if it differs from --region'))
}

export function clusterOptions(command: Command): Command {
  return command
    .addOption(
      option(
        '--etcd <urls>',
        'comma-separated URLs of the etcd members (required, except by status, top, sql, support and usage)',
      ).argParser(urls('http:', 'https:')),
    )
    .addOption(
      option('--prefix <name>', 'prefix of the keys in etcd and the subjects in NATS')
        .argParser(name)
        .default('tavola'),
    )
    .addOption(
      option('--zone <zone>', 'zone of this process; replicas are placed in different zones')
        .argParser(zone)
        .default(NO_ZONE),
    )
    .addOption(
      option('--lease-seconds <n>', 'seconds without contact before another node takes over')
        .argParser(integer(2, 60))
        .default(2),
    )
    .addOption(
      option('--tls-ca <file>', 'PEM file of the authority that signs the certificates of etcd, NATS and Tavola'),
    )
    .addOption(option('--tls-cert <file>', 'PEM file with the certificate of this process'))
    .addOption(option('--tls-key <file>', 'PEM file with the key of that certificate'))
}

/** Adds the options of the commands that call an API server. */
export function apiOptions(command: Command): Command {
  return command
    .addOption(
      option('--api <url>', 'URL of an API server').argParser(url('http:', 'https:')).default('http://127.0.0.1:8000'),
    )
    .addOption(option('--api-ca <file>', 'CA certificate that verifies the API server'))
}

export function adminOptions(command: Command, role: 'status' | 'drain' | 'undrain'): Command {
  if (role !== 'status') command.argument('<node>', 'name of the storage node')
  if (role === 'drain') command.option('--wait', 'wait until the node holds no replicas', false)
  if (role === 'status')
    apiOptions(command).option('--json', 'print JSON', false).option('--partitions', 'also list every partition', false)
  return commonOptions(clusterOptions(command)).allowExcessArguments(false)
}

export function storageOptions(command: Command): Command {
  return logOptions(command)
    .addOption(option('--node <name>', 'unique, stable name of this node (required)').argParser(name))
    .addOption(
      option('--processes <n>', 'number of processes that share the partitions, or auto to follow the load')
        .argParser(processCount)
        .default(1),
    )
    .addOption(
      option('--pool <name>', 'pool of this node; it holds only the tables of that pool')
        .argParser(name)
        .default('default'),
    )
    .addOption(
      option('--copy-rate <n>', 'limit for copying replicas to this node and converting files, in MB per second')
        .argParser(integer(1, 10_000))
        .default(64),
    )
    .addOption(
      option('--scrub-rate <n>', 'limit for comparing replicas, in MB per second; 0 disables it')
        .argParser(integer(0, 10_000))
        .default(1),
    )
    .addOption(
      option('--rpc-port <port>', 'port for calls from servers and other storage nodes')
        .argParser(integer(0, 65_535))
        .default(9100),
    )
    .addOption(option('--rpc-host <host>', 'address to listen on for these calls').default('127.0.0.1'))
    .addOption(
      option('--rpc-transport <kind>', 'plain accepts these calls without TLS while a cluster switches to it')
        .choices(['auto', 'plain'])
        .default(undefined, 'auto'),
    )
    .addOption(
      option('--advertise <address>', 'host or host:port under which other processes reach this node').default(
        undefined,
        'the RPC address',
      ),
    )
}

function logOptions(command: Command): Command {
  return command
    .addOption(
      option('--log <kind>', 'service that stores the logs of the partitions')
        .choices(['jetstream', 'etcd'])
        .default('jetstream'),
    )
    .addOption(option('--log-replicas <n>', 'replicas of each log in JetStream').argParser(integer(1, 5)).default(3))
    .addOption(
      option('--nats <urls>', 'comma-separated URLs of the NATS servers (required for --log jetstream)').argParser(
        urls('nats:', 'tls:'),
      ),
    )
    .addOption(
      option('--log-etcd <urls>', 'comma-separated URLs of the etcd members for --log etcd')
        .argParser(urls('http:', 'https:'))
        .default(undefined, 'those of --etcd'),
    )
}

/** The operator passes the log options on to the storage pods that it creates. */
export function operatorOptions(command: Command): Command {
  return logOptions(command)
    .addOption(option('--api <url>', 'URL of the DynamoDB API (required)').argParser(url('http:', 'https:')))
    .addOption(option('--api-ca <file>', 'CA certificate that verifies an HTTPS API'))
    .addOption(option('--api-cert <file>', 'client certificate for the API'))
    .addOption(option('--api-key <file>', 'private key of --api-cert'))
    .addOption(
      option('--client-endpoint <url>', 'URL in the Secrets of applications; by default --api').argParser(
        url('http:', 'https:'),
      ),
    )
    .addOption(option('--client-ca <file>', 'CA certificate in the Secrets of applications; by default --api-ca'))
    .addOption(
      option('--auth <mode>', 'mode of the API servers; with required, new namespaces get their own accounts')
        .choices(['open', 'permissive', 'required'])
        .default('open'),
    )
    .addOption(option('--shared-namespaces <names>', 'new namespaces that join the default account').argParser(words))
    .addOption(
      option('--pool-namespaces <names>', 'other namespaces that may get storage pods')
        .argParser(words)
        .default(undefined, 'all, or none with --auth required'),
    )
    .addOption(
      option('--secret-namespaces <names>', 'namespaces whose triggers may use signing Secrets')
        .argParser(words)
        .default(undefined, 'all'),
    )
    .addOption(
      option(
        '--namespace <name>',
        'namespace for the Lease and for Tables created through the API; by default its own',
      ),
    )
    .addOption(
      option('--watch-namespaces <names>', 'comma-separated namespaces to watch in addition to its own')
        .argParser(words)
        .default(undefined, 'all'),
    )
    .addOption(
      option('--kubeconfig <file>', 'kubeconfig file; by default the service account or the settings of kubectl'),
    )
    .addOption(option('--image <reference>', 'image of the storage pods').default('tavola'))
    .addOption(
      option('--image-pull-policy <policy>', 'image pull policy of the storage pods').choices([
        'Always',
        'IfNotPresent',
        'Never',
      ]),
    )
    .addOption(
      option('--scaling <json>', 'bounds and targets for scaling storage pods, volumes and servers').argParser(
        jsonObject,
      ),
    )
    .addOption(option('--pool-nodes <n>', 'storage pods of the default pool').argParser(integer(0, 100)).default(3))
    .addOption(option('--pool-size <quantity>', 'volume size in the default pool').default('10Gi'))
    .addOption(option('--pool-storage-class <name>', 'storage class in the default pool, if not the default class'))
    .addOption(
      option(
        '--storage-tls-secret <name>',
        'Secret with ca.crt, tls.crt and tls.key in the namespace of the storage pods',
      ),
    )
    .addOption(
      option(
        '--storage-pods <json>',
        'settings of the storage pods, such as nodeSelector, tolerations, affinity and resources',
      )
        .argParser(jsonObject)
        .default({}, 'none'),
    )
}

/** Adds the options for publishing changes. `nats` is the option that names the servers. */
export function publishOptions(command: Command, nats: Option, replicas: number): Command {
  const hours = integer(24, 8760)
  return command
    .addOption(nats.argParser(urls('nats:', 'tls:')))
    .addOption(
      option('--changes-replicas <n>', 'replicas of each change stream in JetStream')
        .argParser(integer(1, 5))
        .default(replicas),
    )
    .addOption(
      option('--changes-retention-hours <n>', 'hours for which NATS keeps changes').argParser(hours).default(24),
    )
    .addOption(
      option('--changes-retention-mb <n>', 'limit for the changes of all tables in NATS, in MB')
        .argParser(integer(1, 1_000_000_000))
        .default(undefined, 'no limit'),
    )
    .addOption(
      option('--changes-limit-hours <n>', 'hours for which changes are kept while they cannot be published')
        .argParser(hours)
        .default(72),
    )
}

/** `hosts` is the default of --trigger-hosts. */
export function triggerOptions(command: Command, hosts: string[]): Command {
  return command
    .addOption(
      option(
        '--function-endpoint <url>',
        'URL of the Lambda Invoke API through which triggers call functions by name',
      ).argParser(url('http:', 'https:')),
    )
    .addOption(
      option(
        '--trigger-hosts <hosts>',
        'hosts that triggers may call by URL, comma-separated: host, host:port or *.domain',
      )
        .argParser(words)
        .default(hosts, hosts.length === 0 ? 'none' : hosts.join()),
    )
    .addOption(
      option('--trigger-key-id <id>', 'access key id with which triggers sign function calls').default('tavola'),
    )
    .addOption(option('--trigger-secret <secret>', 'secret with which triggers sign their requests'))
}

/** Parses a switch, which has a value in the environment and in a file. */
export function flag(text: string): boolean {
  const value = text.toLowerCase()
  if (['yes', 'true', 'on', '1'].includes(value)) return true
  if (['no', 'false', 'off', '0', ''].includes(value)) return false
  throw new InvalidArgumentError('It must be yes or no.')
}

export function integer(min: number, max: number): (text: string) => number {
  return text => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
    if (!(value >= min && value <= max))
      throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`)
    return value
  }
}

function processCount(text: string): number | 'auto' {
  if (text === 'auto') return text
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_PROCESSES) return Number(text)
  throw new InvalidArgumentError(`It must be auto or a whole number from 1 to ${MAX_PROCESSES}.`)
}

export function region(text: string): string {
  if (!/^[a-z0-9-]{1,64}$/.test(text))
    throw new InvalidArgumentError('It must consist of lower-case letters, digits and dashes.')
  return text
}

function name(text: string): string {
  if (!/^[A-Za-z0-9][A-Za-z0-9-]{0,62}$/.test(text))
    throw new InvalidArgumentError('It must consist of letters, digits and dashes.')
  return text
}

/** Kubernetes passes an empty text if the node has no zone. */
function zone(text: string): string {
  return text === '' ? NO_ZONE : name(text)
}

function jsonObject(text: string): object {
  try {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value
  } catch {}
  throw new InvalidArgumentError('It must be a JSON object.')
}

function words(text: string): string[] {
  return text
    .split(',')
    .map(word => word.trim())
    .filter(word => word !== '')
}

export function url(...protocols: string[]): (text: string) => string {
  const several = urls(...protocols)
  return text => {
    const [first = '', ...more] = several(text)
    if (more.length > 0) throw new InvalidArgumentError('It must be one URL.')
    return first
  }
}

export function urls(...protocols: string[]): (text: string) => string[] {
  return text => {
    const urls = text.split(',').map(url => url.trim())
    for (const url of urls)
      if (!URL.canParse(url) || !protocols.includes(new URL(url).protocol))
        throw new InvalidArgumentError(`They must be URLs that begin with ${protocols.join('// or ')}//.`)
    return urls
  }
}

function store(text: string): string {
  if (isFolder(text) || /^s3:\/\/[^/]/.test(text)) return text
  throw new InvalidArgumentError('It must be file:///folder or s3://bucket/prefix.')
}

function buckets(text: string): string {
  if (isFolder(text) || text.startsWith('s3:')) return text
  throw new InvalidArgumentError('It must be file:///folder or s3:.')
}

/** `file://folder` is refused because it names a host. */
function isFolder(text: string): boolean {
  try {
    fileURLToPath(text)
    return true
  } catch {
    return false
  }
}
