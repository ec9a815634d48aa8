/**
 * Every key of the metadata. Their texts are a stored format and must not change. `npm run docs` lists them in
 * docs/internals/metadata.md. `<table>` is a qualified name, unless the key has an account.
 */

/** How a kind of key is treated by the copies of the metadata, from which `tavola recover` restores it. */
export type KeyTraits = {
  /** The key disappears with the lease of its process. It is never copied, because it would return without one. */
  leased: boolean
  /**
   * - `no`: it describes running processes, or they write it again.
   * - `lazily`: it changes often, and an older value only repeats work.
   * - `yes`: every change is copied at once.
   * - `always`: like `yes`, and in every released version, so a copy that lacks the key has seen its deletion.
   */
  copied: 'no' | 'lazily' | 'yes' | 'always'
  /**
   * What a copy must not hold in clear text. With encryption, the metadata itself holds the records of the kinds `value`
   * and `trigger` only as ciphertexts.
   * - `value`: the whole value.
   * - `items`: the whole value if tables are encrypted, because it may quote items.
   * - `trigger`: the signing key of a trigger, and the credentials in its URLs.
   */
  secret: 'none' | 'value' | 'items' | 'trigger'
}

/**
 * Keys that processes rewrite every few seconds begin with this character, which sorts after all others. A watch of the
 * whole metadata ends before them, or each storage node would receive the reports of all processes. They are not copied.
 */
export const FREQUENT = '~'

export const METADATA_KEYS: (KeyTraits & { pattern: string; prefix: string; meaning: string })[] = []

const DEFAULTS: KeyTraits = { leased: false, copied: 'yes', secret: 'none' }
const LEASED = { leased: true, copied: 'no' } as const

/** Declares a kind of key, and returns the text before its first placeholder. */
function key(
  pattern: string,
  meaning: string,
  traits?: typeof LEASED | Partial<KeyTraits & { leased: false }>,
): string {
  const prefix = pattern.split('<')[0]!
  METADATA_KEYS.push({ ...DEFAULTS, ...traits, pattern, prefix, meaning })
  return prefix
}

/** Returns the traits of the kind with the longest matching prefix. A key of a later version gets the defaults. */
export function traitsOf(name: string): KeyTraits {
  const kinds = METADATA_KEYS.filter(({ prefix }) => name.startsWith(prefix))
  return kinds.sort((a, b) => b.prefix.length - a.prefix.length)[0] ?? DEFAULTS
}

// The installation
export const INSTALLATION = key(
  'installation',
  'Its ID, its generation after a recovery, and the oldest revision that it admits.',
  {
    copied: 'no',
  },
)
export const FENCES = key(
  'installation/id/<id>@<revision>',
  'Every call of that revision requires this key, which no other etcd has.',
  {
    copied: 'no',
  },
)
export const MIGRATED = key('migrated', 'The number of the last migration that has finished.')
export const REVISION = key('revision', 'The revision of the protocol whose rules are in force.')
export const STRANGERS = key(
  'installation/strangers/<process>',
  'A process of another installation, or one that is locked out.',
  LEASED,
)
export const COPY_MARKS = key(
  'copies/<node>',
  'Rewritten after changes, so that the node notices an older etcd snapshot.',
  {
    copied: 'lazily',
  },
)
export const REMOVED_MARKS = key('copies/removed/version', 'The highest version of the keys of nodes that are gone.', {
  copied: 'lazily',
})
export const COPY_REQUEST = key('copy-request', 'A starting API server rewrites it, and waits for a node to react.')
export const UNDONE = key('undone', 'The transactions that an unfinished recovery is undoing.')
export const PREDECESSORS = key('predecessors', 'The tables that lost installations have left in the backup store.')
export const SEED = key('seed', 'Whether the seeding of a new embedded database is `started` or `finished`.')
export const LOG_FULL = key('log-full', 'When the etcd of the logs last refused a write for lack of space.', {
  copied: 'no',
})
export const PROBLEMS = key('problems/<reason>/<table>', 'A problem of a service, for `tavola status`.', {
  copied: 'no',
})

// Tables and partitions
export const TABLES = key('tables/<account>/<region>/<name>', 'A table with its indexes and partitions.', {
  copied: 'always',
})
export const SYSTEM_TABLES = key('system/<account>/<region>/tokens', 'The hidden table of client tokens.')
export const DELETED_TABLES = key('remains/<account>/<region>/<table ID>', 'A deleted table whose stream is readable.')
export const TABLE_KEYS = key('table-keys/<table ID>', 'The wrapped data keys of an encrypted table.')
export const PLACEMENTS = key('placements/<table>', 'The pool, zones and replica count that a table should have.')
export const PARTITIONS = key('partitions/<partition>', 'The replicas and the schema of a partition.')
export const LEADERS = key('leaders/<partition>', 'The leader of a partition, and its progress.', LEASED)
export const NEXT_LEADERS = key('next/<partition>', 'The node that should lead next, after a leader has left.', {
  copied: 'no',
})
export const LOG_ENDS = key('~log-ends/<partition>', 'A recent position of the log, which reveals an older copy.', {
  copied: 'no',
})
export const CREATED_STORES = key('made/<partition>/<node>', 'The node has created its store. A missing one is lost.')
export const STORE_POSITIONS = key('file-positions/<partition>', 'A durable position of a store with a local log.')

// Processes
export const NODES = key('nodes/<node>', 'A live storage node.', LEASED)
export const SHORTAGES = key('shortages/<node>/<process>', 'What a storage process is short of, while it is.', LEASED)
export const DOWN_NODES = key('absences/<node>', 'A node that holds replicas and is down, and since when.', {
  copied: 'no',
})
export const DRAINS = key('drains/<node>', 'A node whose replicas must move away.')
export const RUNNERS = key('runners/<lease>', 'A live API server. Triggers are divided among them.', LEASED)
export const PROCESS_PROBLEMS = key(
  'activity/problems/<process>',
  'The problems that a process has noticed in itself.',
  { copied: 'no' },
)
export const SYMPTOMS = key('~symptoms/<lease>', 'The long waits that a process sees in itself or in nodes.', LEASED)
export const IMPAIRMENTS = key('~impairments', 'The nodes that should not lead, and why.', { copied: 'no' })
export const CONTROLLER_ELECTION = key('duty/lifecycle', 'The lease of the API server that is the controller.', LEASED)
export const CONTROLLER = key('keeper/moves', 'The settings of the controller, for status reports.', LEASED)

// Access and capacity
export const ACCOUNTS = key('access/accounts/<account>', 'Marks an account ID as taken.')
export const NAMESPACES = key('access/namespaces/<namespace>', 'The account and the UID of a Kubernetes namespace.')
export const USERS = key('access/users/<account>/<name>', 'A user with its access keys and policies.', {
  copied: 'always',
  secret: 'value',
})
export const ROLES = key('access/roles/<account>/<name>', 'A role with its policies.', { copied: 'always' })
export const SECRETS = key('access/secrets/<name>', 'The secret `sessions` protects session tokens.', {
  secret: 'value',
})
export const SECRET_KEYS = key('secret-keys', 'The wrapped data keys of the users, the secrets and the triggers.')
export const SECRET_READERS = key('secret-readers/<lease>', 'The newest of those keys that an API server has.', LEASED)
export const OPERATOR_READER = key('secret-readers/operator', 'The newest of those keys that the operator has.')
export const CREDENTIALS_FILE = key('access/credentials-file/<name>', 'When keys and roles left the credentials file.')
export const RECENT_AUDIT = key('access/recent-audit', 'The newest entries of the audit log.', { copied: 'no' })
export const QUOTAS = key('quotas/<account>', 'The quotas of an account.')
export const QUOTA_CLAIMS = key('quota-claims/<account>', 'The table changes in progress that count against quotas.', {
  copied: 'no',
})
export const CAPACITY_REPORTS = key('~capacity-reports/<member>', 'The capacity that a process has used.', LEASED)

// Backups and jobs
export const BACKUPS = key('backups/<account>/<region>/<table>/<id>', 'A backup.')
export const ARCHIVES = key('archives/<table ID>/<id>', 'An archive for point-in-time recovery.', { copied: 'lazily' })
export const ARCHIVE_TIMES = key('archive-times/<name>', 'The latest restorable time of the idle archives.', {
  copied: 'lazily',
})
export const TIME_FLOOR = key('time-floor', 'New leaders date their writes after this time.', { copied: 'lazily' })
export const STORE_MARK = key('backup-store-mark', 'Reveals an empty or older backup store.', { copied: 'lazily' })
export const EXPORTS = key('exports/<account>/<region>/<table>/<id>', 'An export without a filter.')
export const FILTERED_EXPORTS = key('filtered-exports/<account>/<region>/<table>/<id>', 'An export with a filter.')
export const IMPORTS = key('imports/<account>/<region>/<table>/<id>', 'An import.')
export const BULK_OPERATIONS = key('bulk-operations/<account>/<region>/<id>', 'A bulk put or a revert.')
export const BULK_STARTS = key('bulk-starts/<account>/<region>', 'Orders the starts of bulk operations.')
export const BULK_OBJECTS = key('bulk-objects/<id>/<object>', 'The result of an input object, until the job ends.')
export const PARALLEL_JOBS = key('shared-jobs/<attempt>', 'The progress of a long backup, restore, import or export.', {
  copied: 'no',
})
export const JOB_STEPS = key('job-steps/<attempt>', 'The plan and the current step of a parallel job.', {
  copied: 'no',
})
export const JOB_PARTS = key('job-parts/<attempt>/<step>/<number>', 'The checkpoint of one part of a step.', {
  copied: 'no',
})
export const JOB_CLAIMS = key('job-claims/<attempt>/<step>/<number>', 'The API server that runs a part.', LEASED)

// Streams and triggers
export const PUBLISHING = key('publishing/<shard>', 'How far a shard is published to NATS.', { copied: 'lazily' })
export const PUBLISHED = key('published/<shard>', 'Marks a retired shard as fully published.')
export const TRIGGERS = key('triggers/<account>/<region>/<trigger>', 'A trigger.', { secret: 'trigger' })
/** All URLs have the target `*`, because they can hold secrets. Duplicates are also found without this key. */
export const TRIGGER_NAMES = key('trigger-names/<account>/<region>/<table>/<label>/<target>', 'Refuses a duplicate.', {
  copied: 'no',
})
export const RUNNING_SHARDS = key('running/<trigger>/<shard>', 'The API server that delivers a shard.', LEASED)
export const CHECKPOINTS = key('checkpoints/<trigger>/<shard>', 'How far a shard is delivered.', {
  copied: 'lazily',
  secret: 'items',
})

// Global tables
export const REPLICATION = key('replication/<member ID>', 'How far a region has received the writes of its peers.', {
  copied: 'no',
})
export const REPLICATION_EPOCHS = key(
  'replication-epochs/<member ID>/<peer ID>',
  'Reveals an older copy of a region.',
  { copied: 'lazily' },
)

// Scaling, usage and activity
export const SCALABLE_TARGETS = key('scalable-targets/<account>/<region>/<target>', 'A target of auto scaling.')
export const SCALING_ACTIVITIES = key('scaling-activities/<account>/<region>/<target>', 'Recent changes.', {
  copied: 'lazily',
})
export const LOAD_REQUEST = key('scaling/request', 'Asks all processes to report their load to the operator.', {
  copied: 'no',
})
export const LOADS = key('scaling/loads/<lease>', 'The load of a process.', LEASED)
export const USAGE = key('usage/<region>/<kind>', 'Usage reports, their receipts, and the monthly totals.', {
  copied: 'lazily',
})
export const ACTIVITY_DEMAND = key('activity/demand', 'Asks the API servers to report their request rates.', {
  copied: 'no',
})
export const ACTIVITY_REPORTS = key('activity/reports/<lease>', 'The request rates of an API server.', LEASED)
export const HISTORY_QUESTIONS = key('activity/questions/<id>', 'Asks the API servers for their history.', LEASED)
export const HISTORY_ANSWERS = key('activity/answers/<id>/<lease>', 'The answer of one API server.', LEASED)

// The operator
export const TABLE_CLAIMS = key('claims/<table>', 'The resource that owns a table, or a mark that it is retained.')
export const TABLE_OWNERS = key('owners/<table ID>', 'The namespaces that may adopt or restore a table.')
export const RETENTIONS = key('retentions/<namespace>/<schedule>', 'The retention of a backup schedule.')
export const ORPHANED_BACKUPS = key('orphaned-backups/<namespace>/<schedule>/<UID>', 'A backup without a resource.')
export const SCALING_PLANS = key('scaling/plans/<name>', 'The next step of scaling a pool or the API servers.', {
  copied: 'no',
})
export const SCALING_REPORTED = key('scaling/reported', 'The time of the newest scaling activity with an event.', {
  copied: 'lazily',
})
