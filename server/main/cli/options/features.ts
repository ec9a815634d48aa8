/** The options of the features that several commands share. */
import { group, option } from './declaration.ts'
import { bucketOwners, flag, httpUrl, integer, networks, origins, port, words } from './parsers.ts'

const ACCOUNT_UNITS = '80000 provisioned units with --enforce-capacity'
const quota = integer(0, Number.MAX_SAFE_INTEGER)

/** The embedded server and API servers have all of these. */
export const featureOptions = () => [
  ...group('Streams:', changesPortOptions()),
  ...group('Access control:', accessOptions()),
  ...group('Capacity and usage:', [...capacityOptions(), ...scalingOptions()]),
  ...encryptionOptions(),
  ...group('Global tables:', [
    option('--peers <file>', 'YAML or JSON file with the other regions; it is reloaded when it changes'),
  ]),
  ...group('Web console:', consoleOptions()),
]

const accessOptions = () => [
  option('--auth <mode>', 'open accepts any key, permissive verifies known keys, required refuses all others', [
    'open',
    'permissive',
    'required',
  ]).default(undefined, 'required with --credentials, otherwise open'),
  option('--credentials <file>', 'YAML or JSON file with access keys and roles'),
  option(
    '--cors <origins>',
    'comma-separated origins whose pages may call the server without required authentication',
    origins,
  ).default(undefined, "localhost and the server's own"),
  option('--https-cert <file>', 'PEM file with the certificate for clients; it is reloaded when it changes'),
  option('--https-key <file>', 'PEM file with the key of that certificate'),
  option('--https-client-ca <file>', 'PEM file of the authority whose certificates clients must present'),
  option('--https-port <port>', 'serve HTTPS on this port and keep plain HTTP on --port', port),
  option('--oidc-url <url>', 'Kubernetes API server or OpenID Connect issuer whose tokens can assume roles', httpUrl),
  option('--oidc-ca <file>', 'PEM file of the authority that signs the certificate of --oidc-url'),
  option('--oidc-token-file <file>', 'service account token for reading the keys of a Kubernetes API server'),
  option('--oidc-audience <name>', 'audience that web identity tokens must have').default(undefined, 'tavola'),
  option('--trusted-proxies <cidrs>', 'comma-separated networks whose X-Forwarded-For header is trusted', networks),
  option('--bucket-owners <pairs>', 'comma-separated bucket=account pairs for exports and imports', bucketOwners),
  option('--audit-log <file>', 'file for the audit log as JSON lines, or - for standard output'),
  option('--audit-nats [yes]', 'publish the audit log on the servers of --nats', flag),
  option('--audit-events <level>', 'refused requests are always audited; these allowed requests are audited too', [
    'control',
    'writes',
    'all',
  ]).default(undefined, 'all'),
]

export const metricsTokenOption = () =>
  option('--metrics-token-file <file>', 'file with the bearer token that gives access to /metrics').helpGroup(
    'Access control:',
  )

const capacityOptions = () => [
  option(
    '--enforce-capacity [yes]',
    'throttle requests that exceed the capacity of their table, as DynamoDB does',
    flag,
  ).default(undefined, 'no'),
  option(
    '--fair-queue [yes]',
    'divide the cluster fairly between accounts, and delay the requests of an account that overloads it',
    flag,
  ).default(undefined, 'as --enforce-capacity'),
  option(
    '--simulate-throttling [yes]',
    'throttle tables as their tag tavola:throttle asks, to test retries',
    flag,
  ).default(undefined, 'no'),
  option(
    '--burst-seconds <n>',
    'seconds of unused provisioned capacity that a table keeps for bursts',
    integer(1, Number.MAX_SAFE_INTEGER),
  ).default(undefined, '300'),
  option('--quota-tables <n>', 'tables per account', quota).default(undefined, 'no limit'),
  option('--quota-bytes <n>', 'bytes of items and index entries per account', quota).default(undefined, 'no limit'),
  option('--quota-read-units <n>', 'read units per second and account', quota).default(undefined, ACCOUNT_UNITS),
  option('--quota-write-units <n>', 'write units per second and account', quota).default(undefined, ACCOUNT_UNITS),
  option(
    '--quota-table-units <n>',
    'read units, and write units, per second for each table and global index',
    quota,
  ).default(undefined, '40000'),
]

const scalingOptions = () => [
  option(
    '--scaling-period-seconds <n>',
    'length of a measurement for table auto scaling; the same on all servers',
    integer(1, 300),
  ).default(60),
  option('--usage-months <n>', 'months of usage that are kept; 0 keeps none', integer(0, 120)).default(13),
]

/** API servers and storage nodes need the same values. */
export const encryptionOptions = () =>
  group('Encryption at rest:', [
    option('--encryption-key-file <file>', 'encrypt stored data with the key in this file: 32 random bytes in base64'),
    option('--encryption-vault-url <url>', "encrypt stored data with a key in this Vault's transit engine", httpUrl),
    option('--encryption-vault-key <path>', 'mount and name of the default key in Vault').default(
      undefined,
      'transit/tavola',
    ),
    option('--encryption-vault-token-file <file>', 'file with a Vault token or, with a role, a service account token'),
    option('--encryption-vault-role <role>', 'log in to Vault with this role'),
    option('--encryption-vault-auth-path <path>', 'mount of the auth method for that role').default(
      undefined,
      'kubernetes',
    ),
    option('--encryption-vault-namespace <name>', 'Vault namespace'),
    option('--encryption-kms-key <id>', 'encrypt stored data with this default key in AWS KMS: an id, alias or ARN'),
    option('--encryption-kms-endpoint <url>', 'URL of a KMS-compatible service to use instead of AWS', httpUrl),
    option('--encryption-kms-region <region>', 'region of KMS, if it differs from --region'),
    option('--encryption-provider <name>', 'provider that tables move to if several are configured', [
      'file',
      'vault',
      'kms',
    ]),
    option('--encryption-output-key-file <file>', 'separate key that encrypts published changes and requested exports'),
    option(
      '--encryption-rate <n>',
      'MB per second that a process encrypts in the background',
      integer(1, 100_000),
    ).default(undefined, '8'),
    option('--encryption-rotate-days <n>', 'replace each data key at this age', integer(1, 36_500)),
    option(
      '--encryption-check-seconds <n>',
      'interval at which keys are checked for rotation and revocation',
      integer(1, 86_400),
    ).default(undefined, '5 for a file, otherwise 60'),
  ])

const consoleOptions = () => [
  option('--console <state>', 'serve the web console at /console', ['on', 'off']).default(
    undefined,
    'on in a single process, off for API servers',
  ),
  option('--console-port <port>', 'serve the web console on this port instead of --port', port),
]

/** `replicas` is the default of --changes-replicas. */
export const publishOptions = (replicas: number) =>
  group('Streams:', [
    option('--changes-replicas <n>', 'replicas of each change stream in JetStream', integer(1, 5)).default(replicas),
    option(
      '--changes-retention-mb <n>',
      'limit for the changes of all tables in NATS, in MB',
      integer(1, 1_000_000_000),
    ).default(undefined, 'no limit'),
    option(
      '--changes-limit-hours <n>',
      'hours for which changes are kept while they cannot be published',
      integer(24, 8760),
    ).default(72),
    option(
      '--changes-encrypt [yes]',
      'encrypt changes with the keys of their tables; only --changes-port can then read them',
      flag,
    ).default(undefined, 'no'),
  ])

/** API servers and storage nodes need the same values. */
export const changesNatsOptions = () =>
  group('Streams:', [
    option('--changes-nats-user <name>', 'user name for the NATS on which changes are published'),
    option('--changes-nats-password-file <file>', 'file with the password of --changes-nats-user'),
    option('--changes-nats-credentials <file>', 'NATS credentials file to use instead of --changes-nats-user'),
    option('--changes-nats-ca <file>', 'PEM file with the CA of the NATS on which changes are published'),
    option('--changes-retention-hours <n>', 'hours for which NATS keeps changes', integer(24, 8760)).default(24),
  ])

const changesPortOptions = () => [
  option(
    '--changes-port <port>',
    'port on which teams read their changes with a NATS client and their access key',
    integer(1, 65_535),
  ),
  option(
    '--quota-changes <n>',
    'changes per second that an account may read through --changes-port, on each API server',
    integer(1, 1_000_000),
  ).default(undefined, '500'),
  option('--quota-consumers <n>', 'NATS consumers per account', integer(0, 100_000)).default(undefined, '100'),
]

/** `hosts` is the default of --trigger-hosts. */
export const triggerOptions = (hosts: string[]) =>
  group('Triggers:', [
    option(
      '--function-endpoint <url>',
      'URL of the Lambda Invoke API through which triggers call functions by name',
      httpUrl,
    ),
    option(
      '--trigger-hosts <hosts>',
      'hosts that triggers may call by URL, comma-separated: host, host:port or *.domain',
      words,
    ).default(hosts, hosts.length === 0 ? 'none' : hosts.join()),
    option('--trigger-key-id <id>', 'access key id with which triggers sign function calls').default('tavola'),
    option('--trigger-secret <secret>', 'secret with which triggers sign their requests'),
  ])
