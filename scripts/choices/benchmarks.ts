/** The choices of `npm run bench`. bench/README.md describes their methods. */
import type { Choices } from './choice.ts'

export const BENCHMARKS: Choices = {
  compare: ['node bench/run.ts', 'Tavola against other implementations or another checkout. This is the default.'],
  report: [
    'sh scripts/packages && node bench/performance-page.ts',
    'A cluster, one process and an uncached table. It writes the performance page.',
  ],
  disk: ['node bench/disk.ts', 'Uncached tables on an emulated network disk, against PostgreSQL.'],
  'file-size': ['node bench/file-size.ts', "The size of a table's files against its keys and JSON."],
  store: ['node bench/store.ts', "The CPU time of a store's reads and writes, against the last release."],
  deletes: ['sh scripts/packages && node bench/deletes.ts', 'Queues, indexes, TTL and Scan after a million deletes.'],
  splits: ['node bench/splits.ts', 'The split of a partition of 10 GB, and the spread of a saturated table.'],
  'added-nodes': [
    'node bench/added-nodes.ts',
    'The busiest storage node and NATS server under a fixed load, as more are added.',
  ],
  'backup-jobs': [
    'node bench/backup-jobs.ts',
    'The rates of backups, restores, exports and imports, and their cost to requests.',
  ],
  profile: ['node bench/profile.ts', 'Where the request thread spends its time.'],
  replicated: [
    'sh scripts/packages && node bench/replicated.ts',
    'A cluster against another version, PostgreSQL with two standbys, and a MongoDB replica set.',
  ],
  'in-use': ['node bench/in-use.ts', 'A split and a new index of a table in use, against the last release.'],
  tables: ['node bench/tables.ts', 'The time to create many tables in a cluster, and what they cost while idle.'],
  metadata: ['node bench/metadata.ts', 'The commits that a table of 4,000 partitions with two indexes sends to etcd.'],
  isolation: ['node bench/isolation.ts', "A quiet team's latency beside another team's floods, in a cluster."],
  maintenance: ['node bench/maintenance.ts', 'The latency of requests beside jobs, and the speed of jobs in a flood.'],
  crowded: ['node bench/crowded.ts', 'The memory of one process with 1,000 written tables, and its restart with 500.'],
  'vector-scan': ['node bench/vector-scan.ts', 'Recall and CPU time of searches on clustered or real vectors.'],
  vectors: ['node bench/vectors.ts', 'Recall, speed and memory of vector search, against pgvector.'],
  encryption: ['node bench/encryption.ts', 'Throughput with and without a key.'],
  capacity: ['node bench/capacity.ts', 'The cost and accuracy of capacity enforcement.'],
  scaling: ['node bench/scaling.ts', 'A simulated day of auto scaling for each load pattern.'],
  'large-cluster': ['node bench/large-cluster.ts', 'The controller in simulated clusters of 30 and 100 nodes.'],
  'stream-cost': ['node bench/stream-cost.ts', 'Writes with and without a stream.'],
  'changes-port': ['node bench/changes-port.ts', "A quiet team's writes beside a team that reads from the NATS port."],
  publish: ['node bench/publish.ts', 'The rate, delay and cost of publishing to NATS, and the delay of triggers.'],
  'global-tables': [
    'node bench/global-tables.ts',
    'The lag of a global table, and what it costs the region that writes.',
  ],
  'bulk-put': ['node bench/bulk-put.ts', 'The rate and memory of StartBulkPutItems.'],
  files: ['node bench/files.ts', 'The rate and memory of tavola load and dump.'],
  reset: ['node bench/reset.ts', 'startTavola() and reset() of the kit for tests.'],
}
