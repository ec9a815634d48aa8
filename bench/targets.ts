/** The targets apply at 64 connections, on one core and on all cores. */
import type { Operation } from './workload.ts'

type Multiples = Partial<Record<Operation, number>>

/** The lowest throughput, as a multiple of the best peer's. */
export const OF_BEST_PEER: Multiples = {
  GetItem: 3,
  PutItem: 5,
  UpdateItem: 5,
  Query: 3,
  'TransactWriteItems 2': 3,
  'TransactWriteItems 10': 3,
}

/** The highest p99 under full load, as a multiple of the best peer's. */
export const P99_OF_BEST_PEER: Multiples = { GetItem: 2 }

/** Milliseconds from the start of the process to its first response. */
export const START_MS = 500

/** MiB of resident memory a few seconds after the start. */
export const IDLE_MB = 120

/** The targets on the emulated network disk. The names are those of the rows in `disk/rows.ts`. */
export const DISK = {
  asFastAsPostgres: ['get', 'query', 'put', 'insert'],
  loneMedianMs: 3,
  mixedP99Ms: { GetItem: 10, PutItem: 20 },
  /** During a backup or a split, the p99 may be this many times its target. */
  duringJob: 2,
  longestWaitMs: 500,
}

/** The targets of a cluster. The names are those of the loads in `replicated/loads.ts`, and of the contestants. */
export const CLUSTER = {
  /** The lowest rate, as a multiple of a peer's. */
  ofPeers: [
    { load: 'insert', peer: 'postgres', least: 0.6 },
    { load: 'insert', peer: 'mongodb', least: 2 },
    { load: 'put', peer: 'postgres', least: 0.6 },
    { load: 'put', peer: 'mongodb', least: 2 },
    { load: 'get', peer: 'postgres', least: 0.8 },
    { load: 'query', peer: 'postgres', least: 0.6 },
  ],
  /** The lowest multiples of ExtendDB's rate: in each load of the API, in those that read ranges, and their geometric mean. */
  ofExtendDb: {
    each: 1.2,
    ranges: { loads: ['query', 'filter', 'projection', 'scan', 'filtered-scan', 'index-query'], least: 1.5 },
    mean: 1.8,
  },
  /** The lowest rate with 48 partitions, as a multiple of that with the first setup. */
  manyPartitions: { contestant: 'tavola 48', loads: ['insert', 'put'], least: 0.8 },
  mixedP99Ms: { 'consistent GetItem': 10, PutItem: 20 },
  mixedCollectingPercent: 0.5,
  /** During a backup or a split, the p99 may be this many times its target, and its value without the job. */
  duringJob: 2,
  /** The lowest rate at which a new global index is built, beside mixed requests at a fixed rate. */
  index: { itemsPerSecond: 3000, requestsPerSecond: 300 },
}

/** The targets of `in-use.ts`, as multiples of the figures of version 0.6. */
export const IN_USE = { splitP99: 1 / 3, buildRate: 2, buildP99: 1, rowCpu: 0.55 }

/** The largest size of a table's files, as a multiple of its stored items. */
export const FILE_PER_STORED_BYTE = 1.4
