/** The options of the commands. `npm run docs` lists them in docs/reference/configuration.md. */
import { MAX_ROUND_TRIP_MS } from '../../../base/network/network-timeouts.ts'
import { LOG_LEVELS } from '../logger.ts'
import { group, option, withAlias } from './declaration.ts'
import {
  azureAccount,
  buckets,
  flag,
  hostNames,
  httpUrl,
  httpUrls,
  integer,
  jsonObject,
  NO_ZONE,
  name,
  namedValues,
  natsUrls,
  processCount,
  region,
  repeated,
  store,
  uuid,
  words,
  zone,
} from './parsers.ts'

const GIB = 1024 ** 3

export const regionOption = () =>
  option('--region <region>', 'region in ARNs; tables created under another --region are not served', region)
    .default('us-east-1')
    .helpGroup('General:')

export const commonOptions = () =>
  group('General:', [
    option('--config <file>', 'YAML or JSON file with options; flags and variables take precedence'),
    option('--log-level <level>', 'lowest level of the JSON log lines on stderr', LOG_LEVELS).default('warn'),
  ])

export const listenOptions = (defaultPort: number, what = '') =>
  group('Listening:', [
    option('--port <port>', `port to listen on${what}`, integer(0, 65_535)).default(defaultPort),
    option('--host <host>', `address to listen on${what}`).default('127.0.0.1'),
    option(
      '--allowed-hosts <names>',
      'comma-separated names under which a port on loopback answers without required authentication',
      hostNames,
    ).default(undefined, 'localhost and addresses'),
  ])

export const dataDirOption = (description = 'folder of the durable files') =>
  option('--data-dir <folder>', description).default('./data')

export const installationOption = () =>
  option('--installation <id>', 'ID that etcd must hold, as `tavola status --json` shows it', uuid).helpGroup(
    'Cluster:',
  )

const vectorMemoryOption = () =>
  option(
    '--vector-memory-mb <n>',
    'memory for vector indexes in each process that holds partitions, in MB',
    integer(1, 100_000_000),
  )
    .default(undefined, 'a quarter of the memory')
    .helpGroup('Partitions:')

export const embeddedOptions = () => [
  option('--in-memory [yes]', 'keep no files, and lose all data at the end', flag).default(false),
  option(
    '--seed <path>',
    'template, file or folder that is loaded into a new database, or TABLE=PATH; can be repeated',
    repeated,
  ),
  option(
    '--seed-set <name=value>',
    'value of a parameter or of another name in the templates of --seed; can be repeated',
    namedValues,
  ),
  option(
    '--for-tests [yes]',
    'keep no files, start over at each line "reset" on stdin, and end when stdin does',
    flag,
  ).default(false),
  option(
    '--index-lag-ms <n>',
    'make global indexes lag behind writes by this long, as they can in a cluster',
    integer(0, 10_000),
  ).default(undefined, 'reads wait for the index'),
  vectorMemoryOption(),
]

export const backupStoreOption = () =>
  option(
    '--backup-store <url>',
    'where backups are kept: file:///folder, s3://bucket/prefix, azure://container/prefix or gs://bucket/prefix',
    store,
  ).helpGroup('Backups:')

export const objectStoreOptions = () =>
  group('Backups:', [
    option('--s3-endpoint <url>', 'URL of an S3-compatible server to use instead of AWS', httpUrl),
    option('--s3-region <region>', 'region of the S3 buckets, if it differs from --region'),
    option('--s3-ca <file>', 'PEM file with the private CA of the S3 server'),
    option(
      '--s3-keys <folder>',
      'folder whose files AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN replace those variables for S3; changes need no restart',
    ),
    option('--azure-account <name>', 'storage account of the containers in Azure Blob Storage', azureAccount),
    option(
      '--azure-endpoint <url>',
      "URL of the account's blob service, if it is not in Azure's public cloud",
      httpUrl,
    ),
    option(
      '--azure-keys <folder>',
      "folder whose file AZURE_STORAGE_KEY has the account's key; changes need no restart",
    ),
    option('--gcs-endpoint <url>', 'URL to use instead of the public endpoint of Google Cloud Storage', httpUrl),
    option(
      '--gcs-keys <folder>',
      'folder whose file key.json has the key of a Google service account; changes need no restart',
    ),
  ])

/** The options of the embedded server and of API servers. `backupStore` describes the default of that option. */
export const servingOptions = (defaults: { splitRate: number; backupStore: string }) => [
  option(
    '--processes <n>',
    'number of processes that handle requests, or auto to follow the load',
    processCount,
  ).default('auto'),
  ...group('Partitions:', [
    option('--partitions <n>', 'partitions per new table', integer(1, 1024)).default(1),
    option(
      '--split-bytes <n>',
      'split a partition whose items exceed this size; a cluster also splits one that exceeds an eighth of its volume',
      integer(1, Number.MAX_SAFE_INTEGER),
    ).default(10 * GIB, '10 GiB'),
    option(
      '--split-rate <n>',
      'split a partition that gets more requests per second than this, or saturates a storage node; 0 disables both',
      integer(0, 1_000_000),
    ).default(defaults.splitRate),
  ]),
  backupStoreOption().default(undefined, defaults.backupStore),
  ...objectStoreOptions(),
  ...group('Backups:', [
    option('--adopt-backups [yes]', 'take over the backups that a lost installation left in the store', flag),
    option(
      '--accept-backup-store <code>',
      'continue with an empty or older backup store; tavola status shows the code',
    ),
    option(
      '--buckets <url>',
      'buckets of exports and imports: file:///folder, or s3:, azure: or gs: for real ones',
      buckets,
    ).default(undefined, 'buckets/ in the data folder'),
  ]),
]

export const replicationOptions = () =>
  group('Partitions:', [
    option('--replicas <n>', 'replicas of each partition', integer(1, 7)).default(3),
    option('--home-zone <zone>', 'zone that leads all partitions while it is healthy', name).default(
      undefined,
      'leaders are spread',
    ),
    option(
      '--repair-after-seconds <n>',
      'seconds that a storage node may be down before its replicas are rebuilt elsewhere',
      integer(1, 1_000_000),
    ).default(600),
  ])

export const etcdOption = () =>
  option('--etcd <urls>', 'comma-separated URLs of the etcd members', httpUrls).helpGroup('Cluster:')

/** Only API servers and storage nodes have a zone and hold a lease in etcd. */
export const membershipOptions = () =>
  group('Cluster:', [
    option('--zone <zone>', 'zone of this process; replicas are placed in different zones', zone).default(
      NO_ZONE,
      'one zone for all',
    ),
    option('--lease-seconds <n>', 'seconds without contact before another node takes over', integer(2, 60)).default(
      undefined,
      '2, and up to 5 with --round-trip-ms',
    ),
  ])

export const clusterOptions = () =>
  group('Cluster:', [
    option('--prefix <name>', 'prefix of the keys in etcd and the subjects in NATS', name).default('tavola'),
    option(
      '--round-trip-ms <n>',
      'longest round trip between zones that are distant sites; timeouts follow from it',
      integer(0, MAX_ROUND_TRIP_MS),
    ).default(0),
    option('--tls-ca <file>', 'PEM file of the authority that signs the certificates of etcd, NATS and Tavola'),
    option('--tls-cert <file>', 'PEM file with the certificate of this process'),
    option('--tls-key <file>', 'PEM file with the key of that certificate'),
  ])

/** The options of the commands that call an API server. */
export const apiOptions = () =>
  group('API server:', [
    withAlias(
      '--endpoint-url',
      option('--api <url>', 'URL of an API server; --endpoint-url means the same', httpUrl),
    ).default('http://127.0.0.1:8000'),
    option('--api-ca <file>', 'CA certificate that verifies the API server'),
  ])

/** The operator passes these options on to the storage pods that it creates. */
export const logOptions = () =>
  group('Partition logs:', [
    option('--log <kind>', 'service that stores the logs of the partitions', ['jetstream', 'etcd']).default(
      'jetstream',
    ),
    option('--log-replicas <n>', 'replicas of each log in JetStream', integer(1, 5)).default(3),
    option('--nats <urls>', 'comma-separated URLs of the NATS servers, which --log jetstream needs', natsUrls),
    option('--log-etcd <urls>', 'comma-separated URLs of the etcd members for --log etcd', httpUrls).default(
      undefined,
      'the members of --etcd',
    ),
  ])

export const natsStoreOption = () =>
  option(
    '--nats-store-mb <n>',
    'max_file_store of the NATS servers, of which a reserve is kept',
    integer(1, 2 ** 30),
  ).default(undefined, 'the limit of the NATS account')

export const storageOptions = () => [
  option('--node <name>', 'unique, stable name of this node', name),
  option(
    '--processes <n>',
    'number of processes that share the partitions, or auto to follow the load',
    processCount,
  ).default(1),
  option('--pool <name>', 'pool of this node; it holds only the tables of that pool', name).default('default'),
  option(
    '--copy-rate <n>',
    'limit for copying replicas to this node, in MB per second; without it, copies yield only to requests',
    integer(1, 10_000),
  ),
  option(
    '--scrub-rate <n>',
    'limit for comparing replicas, in MB per second; 0 disables it',
    integer(0, 10_000),
  ).default(1),
  natsStoreOption(),
  option(
    '--nats-monitors <urls>',
    'comma-separated monitoring URLs of all NATS servers, from which tavola status learns whether they form one cluster',
    httpUrls,
  ),
  vectorMemoryOption(),
  ...group('Calls from other processes:', [
    option('--rpc-port <port>', 'port for calls from servers and other storage nodes', integer(0, 65_535)).default(
      9100,
    ),
    option('--rpc-host <host>', 'address to listen on for calls from servers and other storage nodes').default(
      '127.0.0.1',
    ),
    option('--rpc-transport <kind>', 'plain accepts calls without TLS while a cluster switches to it', [
      'auto',
      'plain',
    ]).default(undefined, 'auto'),
    option('--advertise <address>', 'host or host:port under which other processes reach this node').default(
      undefined,
      'the RPC address',
    ),
  ]),
]

export const operatorOptions = () => [
  option('--api <url>', 'URL of the DynamoDB API', httpUrl),
  option('--api-ca <file>', 'CA certificate that verifies an HTTPS API'),
  option('--api-cert <file>', 'client certificate for the API'),
  option('--api-key <file>', 'private key of --api-cert'),
  option('--client-endpoint <url>', 'URL in the Secrets of applications; by default --api', httpUrl),
  option('--client-ca <file>', 'CA certificate in the Secrets of applications; by default --api-ca'),
  option('--client-nats <url>', 'URL of the NATS port, which is written into the Secrets of applications'),
  option('--auth <mode>', 'mode of the API servers; with required, new namespaces get their own accounts', [
    'open',
    'permissive',
    'required',
  ]).default('open'),
  ...group('Kubernetes:', [
    option('--shared-namespaces <names>', 'new namespaces that join the default account', words),
    option('--pool-namespaces <names>', 'other namespaces that may get storage pods', words).default(
      undefined,
      'all, or none with --auth required',
    ),
    option('--secret-namespaces <names>', 'namespaces whose triggers may use signing Secrets', words).default(
      undefined,
      'all',
    ),
    option('--namespace <name>', 'namespace for the Lease and for Tables created through the API; by default its own'),
    option('--watch-namespaces <names>', 'comma-separated namespaces to watch in addition to its own', words).default(
      undefined,
      'all',
    ),
    option('--kubeconfig <file>', 'kubeconfig file; by default the service account or the settings of kubectl'),
  ]),
  ...group('Storage pods:', [
    option('--image <reference>', 'image of the storage pods').default('tavola'),
    option('--image-pull-policy <policy>', 'image pull policy of the storage pods', [
      'Always',
      'IfNotPresent',
      'Never',
    ]),
    option('--scaling <json>', 'bounds and targets for scaling storage pods, volumes and servers', jsonObject),
    option('--pool-nodes <n>', 'storage pods of the default pool', integer(0, 100)).default(3),
    option('--pool-size <quantity>', 'volume size in the default pool').default('10Gi'),
    option('--pool-storage-class <name>', 'storage class in the default pool, if not the default class'),
    option(
      '--storage-tls-secret <name>',
      'Secret with ca.crt, tls.crt and tls.key in the namespace of the storage pods',
    ),
    option(
      '--storage-pods <json>',
      'settings of the storage pods, such as nodeSelector, tolerations, affinity and resources',
      jsonObject,
    ).default({}, 'none'),
  ]),
]
