/** The kinds of work, and how much each unit of it may leave behind in all processes of one kind together. */
import type { Limits } from './judge.ts'
import type { Work } from './work.ts'

export type Phase = { unit: string; round(work: Work): Promise<number>; limits: Limits }

const KIB = 2 ** 10

/** The same limit for all that is counted in etcd and NATS. */
const counted = (limit: number): Limits => ({
  keys: limit,
  streams: limit,
  consumers: limit,
  subscriptions: limit,
  subjects: limit,
})

/** This is the limit of one process, which is 32 MB for 100,000 requests. */
const RESIDENT_PER_REQUEST = 320

const PER_REQUEST: Limits = {
  ...{ heap: 32, buffers: 32, native: 128, resident: RESIDENT_PER_REQUEST },
  'storage, resident': 4 * RESIDENT_PER_REQUEST,
  'etcd, resident': 3 * RESIDENT_PER_REQUEST,
  'nats, resident': 3 * RESIDENT_PER_REQUEST,
  ...{ ...counted(1 / 5000), streams: 1 / 50_000, consumers: 1 / 20_000, descriptors: 1 / 5000 },
  ...{ data: 1, changes: 20, logs: 20 },
}

/**
 * The noise of the memory is about the same in each round, so a phase with fewer units in a round needs higher limits.
 * One descriptor, key or subscription for each unit fails in all phases.
 */
function perUnit(kibibytes: Record<'heap' | 'buffers' | 'native' | 'resident', number>, count: number): Limits {
  const sizes = Object.entries({ ...kibibytes, data: 2, changes: 16, logs: 16 }).map(([kind, size]) => [
    kind,
    size * KIB,
  ])
  return { ...Object.fromEntries(sizes), ...counted(count), descriptors: 0.5 }
}

const PER_MOVE = perUnit({ heap: 32, buffers: 16, native: 128, resident: 1024 }, 0.1)
/** Each process keeps the keys and the usage of a deleted table for as long as etcd does. */
const PER_TABLE = perUnit({ heap: 32, buffers: 32, native: 256, resident: 2048 }, 0.1)
const PER_BACKUP = perUnit({ heap: 24, buffers: 24, native: 192, resident: 1024 }, 0.1)
const PER_ROTATION = perUnit({ heap: 64, buffers: 48, native: 512, resident: 3072 }, 0.25)

export const PHASES: Record<string, Phase> = {
  requests: { unit: 'request', round: work => work.requests(8000), limits: PER_REQUEST },
  moves: { unit: 'move', round: work => work.moves(), limits: PER_MOVE },
  tables: { unit: 'table', round: work => work.tables(5), limits: PER_TABLE },
  backups: { unit: 'backup', round: work => work.backups(6), limits: PER_BACKUP },
  keys: { unit: 'key rotation', round: work => work.rotation(), limits: PER_ROTATION },
  certificates: { unit: 'certificate', round: work => work.renewals(2), limits: PER_ROTATION },
}
