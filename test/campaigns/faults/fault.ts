/** The interface of a fault. */

import type { Random } from '../../../scripts/harness/random.ts'
import type { ProblemReason } from '../../../server/cluster/state/problems/reasons.ts'
import type { Site } from './site.ts'

/** What an administrator must be told while a fault lasts. */
export type Diagnosis = {
  /** The status names these as causes, and the metrics of their alerts show them. */
  causes: ProblemReason[]
  /** The status may also name these causes, but no others. */
  possible?: ProblemReason[]
  /** These causes may remain after the fault. Otherwise the status must become healthy. */
  lasting?: ProblemReason[]
  tolerance?: RegExp
  /** The message with which a write fails. */
  clientError?: RegExp
  /** Without this, no process may warn about a disk or about lost data. */
  isDamage?: true
}

/** Resolves when the fault's diagnosis is given and names the targets. */
export type Diagnosed = (...targets: { name: string }[]) => Promise<void>

export type Scene = { site: Site; random: Random; diagnosed: Diagnosed }

export const NODE_DOWN: Diagnosis = { causes: ['NodeDown'], tolerance: /storage nodes 1, etcd 1/ }
export const ETCD_MEMBER_DOWN: Diagnosis = { causes: ['EtcdMemberDown'], tolerance: /storage nodes 2, etcd 0/ }
export const NATS_SERVER_DOWN: Diagnosis = { causes: ['NatsServerDown'], tolerance: /etcd 1, NATS 0/ }
export const ZONE_DOWN: Diagnosis = {
  causes: ['NodeDown', 'EtcdMemberDown', 'NatsServerDown'],
  tolerance: /storage nodes 1, etcd 0/,
}

export type Fault = {
  /** The expected effect, in addition to no loss and no wrong answer. */
  expects: string
  diagnosis: Diagnosis
  /** No write may stall for longer. */
  stallLimitMs?: number
  /** The fault needs the sandbox's networks or disks. */
  boxed?: true
  /** The fault applies only to this kind of log. */
  log?: Site['log']
  /** If this is false, the fault is left out. */
  isPossible?: boolean
  /** Injects the fault under load, waits for `diagnosed`, undoes the fault, and returns its target. */
  play(scene: Scene): Promise<string>
}
