/**
 * Every key of the metadata. Their texts are a stored format and must not change. `npm run docs` lists them in
 * docs/internals/metadata.md. `<table>` is a qualified name, unless the key has an account.
 */

export const METADATA_KEYS: { pattern: string; meaning: string }[] = []

/** Declares a kind of key, and returns the text before its first placeholder. */
function key(pattern: string, meaning: string): string {
  METADATA_KEYS.push({ pattern, meaning })
  return pattern.split('<')[0]!
}

// The installation
export const INSTALLATION = key('installation', 'The ID of the installation, and its generation after a recovery.')
export const FENCES = key('installation/id/<id>', 'Every call requires this key, which no other etcd has.')
export const STRANGERS = key('installation/strangers/<process>', 'Leased. A process of another installation.')
export const COPY_MARKS = key('copies/<node>', 'Rewritten after changes, so that the node notices an older snapshot.')
export const REMOVED_MARKS = key('copies/removed/version', 'The highest version of the keys of nodes that are gone.')
export const UNDONE = key('undone', 'The transactions that an unfinished recovery is undoing.')
export const PREDECESSORS = key('predecessors', 'The tables that lost installations have left in the backup store.')
export const SEED = key('seed', 'Whether the seeding of a new embedded database is `started` or `finished`.')
export const LOG_FULL = key('log-full', 'When the etcd of the logs last refused a write for lack of space.')
export const PROBLEMS = key('problems/<reason>/<table>', 'A problem of a service, for `tavola status`.')

// Tables and partitions
export const TABLES = key('tables/<account>/<region>/<name>', 'A table with its indexes and partitions.')
export const SYSTEM_TABLES = key('system/<account>/<region>/tokens', 'The hidden table of client tokens.')
export const DELETED_TABLES = key('remains/<account>/<region>/<table ID>', 'A deleted table whose stream is readable.')
export const TABLE_KEYS = key('table-keys/<table ID>', 'The wrapped data keys of an encrypted table.')
export const PLACEMENTS = key('placements/<table>', 'The pool, zones and replica count that a table should have.')
export const PARTITIONS = key('partitions/<partition>', 'The replicas and the schema of a partition.')
export const LEADERS = key('leaders/<partition>', 'Leased. The leader of a partition, and its progress.')
export const NEXT_LEADERS = key('next/<partition>', 'The node that should lead next, after a leader has left.')
export const LOG_CLAIMS = key('log-claims/<log>', 'The last process that appended to a log, and its bypass.')
export const CREATED_FILES = key('made/<partition>/<node>', 'The node has created its file. A missing one is lost.')
export const FILE_POSITIONS = key('file-positions/<partition>', 'A durable position of a file with a local log.')
export const CONVERSIONS = key('conversions/<partition>', 'Leased. The node that is converting its file.')

// Processes
export const NODES = key('nodes/<node>', 'Leased. A live storage node.')
export const DOWN_NODES = key('absences/<node>', 'A node that holds replicas and is down, and since when.')
export const DRAINS = key('drains/<node>', 'A node whose replicas must move away.')
export const RUNNERS = key('runners/<lease>', 'Leased. A live API server. Triggers are divided among them.')
export const CONTROLLER_ELECTION = key('duty/lifecycle', 'Leased. The lease of the API server that is the controller.')
export const CONTROLLER = key('keeper/moves', 'Leased. The settings of the controller, for status reports.')

// Access and capacity
export const ACCOUNTS = key('access/accounts/<account>', 'Marks an account ID as taken.')
export const NAMESPACES = key('access/namespaces/<namespace>', 'The account of a Kubernetes namespace.')
export const USERS = key('access/users/<account>/<name>', 'A user with its access keys and policies.')
export const ROLES = key('access/roles/<account>/<name>', 'A role with its policies.')
export const SECRETS = key('access/secrets/<name>', 'The secret `sessions` protects session tokens.')
export const CREDENTIALS_FILE = key('access/credentials-file/<name>', 'When keys and roles left the credentials file.')
export const RECENT_AUDIT = key('access/recent-audit', 'The newest entries of the audit log.')
export const QUOTAS = key('quotas/<account>', 'The quotas of an account.')
export const QUOTA_CLAIMS = key('quota-claims/<account>', 'The table changes in progress that count against quotas.')
export const CAPACITY_REPORTS = key('capacity-reports/<member>', 'Leased. The capacity that a process has used.')

// Backups and jobs
export const BACKUPS = key('backups/<account>/<region>/<table>/<id>', 'A backup.')
export const ARCHIVES = key('archives/<table ID>/<id>', 'An archive for point-in-time recovery.')
export const ARCHIVE_TIMES = key('archive-times/<name>', 'The latest restorable time of the idle archives.')
export const EXPORTS = key('exports/<account>/<region>/<table>/<id>', 'An export without a filter.')
export const FILTERED_EXPORTS = key('filtered-exports/<account>/<region>/<table>/<id>', 'An export with a filter.')
export const IMPORTS = key('imports/<account>/<region>/<table>/<id>', 'An import.')
export const BULK_OPERATIONS = key('bulk-operations/<account>/<region>/<id>', 'A bulk put.')
export const BULK_STARTS = key('bulk-starts/<account>/<region>', 'Orders the starts of bulk puts.')
export const BULK_OBJECTS = key('bulk-objects/<id>/<object>', 'The result of an input object, until the job ends.')

// Streams and triggers
export const PUBLISHING = key('publishing/<shard>', 'How far a shard is published to NATS.')
export const PUBLISHED = key('published/<shard>', 'Marks a retired shard as fully published.')
export const TRIGGERS = key('triggers/<account>/<region>/<trigger>', 'A trigger.')
export const TRIGGER_NAMES = key('trigger-names/<account>/<region>/<table>/<label>/<target>', 'Refuses a duplicate.')
export const RUNNING_SHARDS = key('running/<trigger>/<shard>', 'Leased. The API server that delivers a shard.')
export const CHECKPOINTS = key('checkpoints/<trigger>/<shard>', 'How far a shard is delivered.')

// Global tables
export const REPLICATION = key('replication/<replica ID>', 'How far a replica has received the writes of its peers.')

// Scaling, usage and activity
export const SCALABLE_TARGETS = key('scalable-targets/<account>/<region>/<target>', 'A target of auto scaling.')
export const SCALING_ACTIVITIES = key('scaling-activities/<account>/<region>/<target>', 'Recent changes.')
export const LOAD_REQUEST = key('scaling/request', 'Asks all processes to report their load to the operator.')
export const LOADS = key('scaling/loads/<lease>', 'Leased. The load of a process.')
export const USAGE = key('usage/<region>/<kind>', 'Usage reports, their receipts, and the monthly totals.')
export const ACTIVITY_DEMAND = key('activity/demand', 'Asks the API servers to report their request rates.')
export const ACTIVITY_REPORTS = key('activity/reports/<lease>', 'Leased. The request rates of an API server.')
export const HISTORY_QUESTIONS = key('activity/questions/<id>', 'Leased. Asks the API servers for their history.')
export const HISTORY_ANSWERS = key('activity/answers/<id>/<lease>', 'Leased. The answer of one API server.')

// The operator
export const TABLE_CLAIMS = key('claims/<table>', 'The resource that owns a table, or a mark that it is retained.')
export const TABLE_OWNERS = key('owners/<table ID>', 'The namespaces that may adopt or restore a shared table.')
export const RETENTIONS = key('retentions/<namespace>/<schedule>', 'The retention of a backup schedule.')
export const ORPHANED_BACKUPS = key('orphaned-backups/<namespace>/<schedule>/<UID>', 'A backup without a resource.')
export const SCALING_PLANS = key('scaling/plans/<name>', 'The next step of scaling a pool or the API servers.')
export const SCALING_REPORTED = key('scaling/reported', 'The time of the newest scaling activity with an event.')
