/** A script is a run as plain data. It is generated from a seed, can be shrunk, and can be saved as a regression. */

import type { BuildSetup } from './builds.ts'
import type { ConsumerSetup } from './consumers.ts'
import type { DisasterSetup } from './disaster.ts'
import type { EncryptionSetup } from './encryption.ts'
import type { FaultStep } from './fault.ts'
import type { JobSetup } from './jobs.ts'
import type { Search, VectorSetup } from './vectors.ts'

export type Setup = {
  nodes: number
  servers: number
  partitions: number
  replicas: number
  depth: number
  leaseMs: number
  /** The usual maximum message delay, the share of slow messages, and their maximum delay. */
  pace: { usual: number; slow: number; slowMs: number }
  skew: number
  /** The extra delay of some links between servers and nodes, in milliseconds. */
  uneven?: number
  localIndex: boolean
  globalIndex: boolean
  stream: boolean
  timeToLive: boolean
  /** How long the log is kept for a replica that is down. */
  graceMs: number
  /** The interval of checkpoints and log trimming. With 0 they are rare. */
  checkpointMs: number
  /** How long a node may be down before its replicas are rebuilt elsewhere. */
  repairAfterMs: number
  /** Whether files are often cold, so that reads wait for threads, and whether all accesses take longer. */
  slowDisks?: boolean
  /** The file of a replica is closed when it has been idle for this long, instead of a minute. */
  idleMs?: number
  /** Transactions continue after the faults, through a split and a merge. */
  checksLiveness?: boolean
  /** Merges are given up if their sealing takes longer than this. */
  sealMs?: number
  /** A backup is taken this long after the clients have begun, and then restored. */
  backupAt?: number
  /** The table has point-in-time recovery, whose archive is read at many times. */
  archives?: boolean
  /** Jobs have several parts and detached stores, and meet crashes. The run also has an export and an import. */
  jobs?: JobSetup
  /** An index is being built when the clients begin. */
  build?: BuildSetup
  encryption?: EncryptionSetup
  consumers?: ConsumerSetup
  vectors?: VectorSetup
  disaster?: DisasterSetup
}

/** The further attributes of an item. `padding` is the length of one that makes it large. */
export type Shape = { owner?: string; rank?: number; point?: number[]; padding?: number }

export type Request =
  | { op: 'get' | 'delete'; key: string }
  | ({ op: 'put' | 'putIf'; key: string; value: string } & Shape)
  | ({ op: 'search' } & Search)
  | { op: 'addVectorIndex'; index: VectorSetup }
  | { op: 'add'; key: string; by: number }
  /**
   * Appends `id` to one list, or to several in a transaction. With `token` it is retried until its outcome is known,
   * and with `again` once more.
   */
  | { op: 'append'; keys: string[]; id: string; token?: string; again?: boolean }
  | { op: 'readLists'; keys: string[] }
  | { op: 'transfer'; from: string; to: string; amount: number; token?: string; again?: boolean }
  | { op: 'readAccounts' }
  /** An item that expires so many milliseconds later. */
  | { op: 'putExpiring'; key: string; ms: number }
  | { op: 'getExpiring'; key: string }
  | { op: 'addIndex' | 'removeIndex' | 'streamOn' | 'streamOff' }
  | { op: 'createTable' | 'deleteTable' | 'putElsewhere'; name: string }

/** `pause`: milliseconds since the client's last answer. */
export type Step = { client: number; server: number; pause: number } & Request

export type Script = { seed: number; setup: Setup; steps: Step[]; faults: FaultStep[] }

export const ACCOUNTS = ['A0', 'A1', 'A2', 'A3']
export const BALANCE = 100
