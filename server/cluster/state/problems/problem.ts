import type { ProblemReason } from './reasons.ts'

export type Problem = {
  /** `down` means that requests fail, `risk` that fault tolerance is reduced, and `note` is informational. */
  level: 'down' | 'risk' | 'note'
  what: string
  /** The action that the cluster is taking or that an administrator should take. */
  doing: string
  /** A stable name, such as `NodeDown`. */
  reason: ProblemReason
  /** The affected table, if the problem concerns only one. */
  table?: string
  /** The ID of the affected partition, if the problem concerns only one. */
  partition?: string
  /** The affected storage nodes, if the problem is limited to some processes. It is empty for an API server. */
  nodes?: string[]
  /** The reason of the problem from which this one follows. That problem's action applies instead of `doing`. */
  causedBy?: ProblemReason
}
