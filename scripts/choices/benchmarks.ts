/** The choices of `npm run bench`. bench/README.md describes their methods. */
import type { Choices } from './choice.ts'

export const BENCHMARKS: Choices = {
  compare: ['node bench/run.ts', 'Tavola against other implementations or another checkout. This is the default.'],
  disk: ['node bench/disk.ts', 'Uncached tables on an emulated network disk, against PostgreSQL.'],
  growth: ['node bench/growth.ts', 'Throughput and p99 by table size, item size, connections and partitions.'],
  space: ['node bench/space.ts', "The size of a table's files against its keys and JSON."],
  engine: ['node bench/engine.ts', 'CPU per request in the engine and in a request process.'],
  profile: ['node bench/profile.ts', 'Where the request thread spends its time.'],
  storage: ['node bench/storage.ts', 'Reads of a storage node with one process, two and auto.'],
  'storage-auto': ['node bench/storage-auto.ts', 'How a storage node adds and removes a process.'],
  cluster: ['node bench/cluster.ts', 'Latency, CPU, failover and graceful stops with real etcd and NATS.'],
  zipf: ['node bench/zipf.ts', 'Whether partitions and leaders settle when hot keys move.'],
  encryption: ['node bench/encryption.ts', 'Throughput with and without a key.'],
  capacity: ['node bench/capacity.ts', 'The cost and accuracy of capacity enforcement, and overload.'],
  scaling: ['node bench/scaling.ts', 'A simulated day of auto scaling for each load pattern.'],
  streams: ['node bench/streams.ts', 'Writes with and without a stream.'],
  publish: ['node bench/publish.ts', 'The rate, delay and cost of publishing to NATS, and the delay of triggers.'],
  large: ['node bench/large.ts', 'Memory and GetItem latency while batches of 10 MB arrive.'],
  wide: ['node bench/wide.ts', 'GetItem latency during one request with millions of members.'],
  bulk: ['node bench/bulk.ts', 'BatchWriteItem, Scan, export and import of a whole table.'],
  'bulk-put': ['node bench/bulk-put.ts', 'The rate and memory of StartBulkPutItems.'],
  copy: ['node bench/copy.ts', 'The rate and memory of tavola copy.'],
  files: ['node bench/files.ts', 'The rate and memory of tavola load and dump.'],
  upload: ['sh scripts/packages && node bench/upload.ts', 'An upload in the console against the AWS SDK.'],
  reset: ['node bench/reset.ts', 'startTavola() and reset() of the kit for tests.'],
}
