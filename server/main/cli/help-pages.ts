/** What the help of each command shows. Options are named without their dashes. */

export type HelpPage = {
  /** The line in the list of commands. */
  summary?: string
  /** The options of `--help`, which must fit a screen. `--help-all` shows the others too. */
  usual: string[]
  /** Each line has at most 78 characters. */
  example: string[]
}

export const HELP_PAGES: Record<string, HelpPage> = {
  tavola: {
    usual: ['port', 'host', 'data-dir', 'in-memory', 'seed', 'credentials'],
    example: ['tavola --in-memory --port 8001 --seed tables.yaml'],
  },
  server: {
    summary: 'run an API server of a cluster',
    usual: ['etcd', 'zone', 'host', 'port', 'backup-store', 'replicas', 'credentials', 'region', 'config'],
    example: [
      'tavola server --etcd http://etcd-1:2379 --zone a --host 0.0.0.0 \\',
      '  --backup-store s3://bucket/backups',
    ],
  },
  storage: {
    summary: 'run a storage node of a cluster',
    usual: ['etcd', 'nats', 'node', 'zone', 'data-dir', 'rpc-host', 'advertise', 'port', 'config'],
    example: [
      'tavola storage --etcd http://etcd-1:2379 --nats nats://nats-1:4222 \\',
      '  --node storage-1 --zone a --data-dir /data --rpc-host 0.0.0.0 \\',
      '  --advertise storage-1.internal',
    ],
  },
  operator: {
    summary: 'run the Kubernetes operator',
    usual: ['etcd', 'nats', 'api', 'namespace', 'watch-namespaces', 'kubeconfig', 'image', 'pool-nodes', 'pool-size'],
    example: [
      'tavola operator --etcd http://etcd-1:2379 --nats nats://nats-1:4222 \\',
      '  --api http://tavola:8000 --namespace tavola',
    ],
  },
  status: {
    summary: 'show problems, nodes and tables',
    usual: ['json', 'partitions', 'api', 'etcd'],
    example: ['tavola status --etcd http://etcd-1:2379'],
  },
  drain: {
    summary: 'move all replicas off a storage node',
    usual: ['etcd', 'wait'],
    example: ['tavola drain storage-2 --wait --etcd http://etcd-1:2379'],
  },
  undrain: {
    summary: 'let a drained node hold replicas again',
    usual: ['etcd'],
    example: ['tavola undrain storage-2 --etcd http://etcd-1:2379'],
  },
  'remove-nats': {
    summary: 'drain added NATS servers and remove them',
    usual: ['nats', 'nats-store-mb'],
    example: ['tavola remove-nats nats-4 nats-5 nats-6 --nats nats://nats-4:4222'],
  },
  recover: {
    summary: 'plan and carry out the recovery from a disaster',
    usual: ['etcd', 'yes', 'without', 'backup-store', 'time', 'from-store'],
    example: [
      'tavola recover --etcd http://etcd-1:2379         # prints the plan',
      'tavola recover --etcd http://etcd-1:2379 --yes   # carries it out',
    ],
  },
  'remove-replica': {
    summary: 'remove a lost region from global tables',
    usual: ['all', 'yes', 'namespace', 'api', 'etcd'],
    example: [
      'tavola remove-replica eu-west-1 --all         # prints the plan',
      'tavola remove-replica eu-west-1 --all --yes   # carries it out',
    ],
  },
  top: {
    summary: 'show who uses the capacity, and the costliest requests',
    usual: ['api', 'table', 'account', 'namespace', 'etcd'],
    example: ['tavola top --api http://127.0.0.1:8000'],
  },
  sql: {
    summary: 'run PartiQL statements',
    usual: ['api', 'account', 'namespace', 'etcd'],
    example: [`echo "SELECT * FROM orders WHERE id = '17'" | tavola sql`],
  },
  support: {
    summary: 'print diagnostics for a bug report',
    usual: ['api', 'etcd'],
    example: ['tavola support > support.json'],
  },
  usage: {
    summary: 'report the usage of tables for billing',
    usual: ['period', 'by', 'from', 'to', 'namespace', 'format', 'api', 'etcd'],
    example: ['tavola usage --period month --by namespace --from 2027-01 --to 2027-03'],
  },
  copy: {
    summary: 'copy tables between DynamoDB endpoints, including AWS',
    usual: ['from', 'to', 'from-profile', 'to-profile', 'dry-run', 'follow', 'switch', 'verify', 'read-capacity'],
    example: [
      'tavola copy orders --from https://dynamodb.eu-west-1.amazonaws.com \\',
      '  --from-profile production --to http://127.0.0.1:8000 --follow',
    ],
  },
  dump: {
    summary: 'write a table to a folder',
    usual: ['api', 'profile', 'segments', 'read-capacity'],
    example: ['tavola dump orders ./dump'],
  },
  load: {
    summary: 'load items from CSV, JSON, exports and dumps',
    usual: ['table', 'key', 'dry-run', 'overwrite', 'type', 'api', 'profile', 'write-capacity'],
    example: ['tavola load orders.csv --key id:S', 'tavola load ./dump --table orders-copy'],
  },
  convert: {
    summary: 'turn a CloudFormation template into Table resources',
    usual: ['set', 'create', 'api'],
    example: ['tavola convert template.yaml --set Stage=prod > tables.yaml'],
  },
  bench: {
    summary: 'measure an endpoint, and check that it loses no write',
    usual: ['api', 'rate', 'seconds', 'p99', 'items', 'item-bytes', 'mix', 'json', 'aws'],
    example: [
      'tavola bench --api http://127.0.0.1:8000   # finds the highest rate',
      'tavola bench --rate 500 --seconds 300 --mix get=50,put=50',
    ],
  },
  revert: {
    summary: 'put back the items that changed in a period',
    usual: ['from', 'to', 'on-conflict', 'dry-run', 'yes', 'only', 'filter', 'api'],
    example: ['tavola revert orders --from 2027-01-08T14:02Z --to 2027-01-08T14:09Z'],
  },
  undelete: {
    summary: 'bring a deleted table back with its settings',
    usual: ['time', 'backup', 'api', 'profile'],
    example: ['tavola undelete orders', 'tavola undelete orders --time 2027-01-08T14:02:00Z'],
  },
}
