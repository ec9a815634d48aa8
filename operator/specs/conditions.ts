/** Builds status conditions. Pure. */
import type { Condition, CustomResource } from '../kube/objects.ts'

const SECOND_MS = 1000
const MINUTE_MS = 60 * SECOND_MS
const HOUR_MS = 60 * MINUTE_MS
/** A change that waits longer than this to be published counts as delayed. */
const LONGEST_WAIT_MS = MINUTE_MS

/** The reason of conditions and cluster problems while etcd is empty or belongs to another installation. */
export const METADATA_LOST = 'MetadataLost'

export type Finding = { status: boolean | 'Unknown'; reason: string; message: string }

/** Merges findings into conditions. The transition time changes only with the status. */
export function withFindings(
  before: Condition[],
  findings: { [type: string]: Finding },
  generation: number,
  now: number,
): Condition[] {
  const others = before.filter(({ type }) => !Object.hasOwn(findings, type))
  const found = Object.entries(findings).map(([type, { status: holds, reason, message }]): Condition => {
    const status = holds === 'Unknown' ? 'Unknown' : holds ? 'True' : 'False'
    const last = before.find(condition => condition.type === type)
    const lastTransitionTime = last?.status === status ? last.lastTransitionTime : timeOf(now)
    return { type, status, reason, message, observedGeneration: generation, lastTransitionTime }
  })
  return [...others, ...found].sort((a, b) => (a.type < b.type ? -1 : 1))
}

/** Returns the ChangesDelayed condition of a table whose changes are published to NATS. */
export function delayOf(publishLagMs: number): Finding {
  if (publishLagMs < LONGEST_WAIT_MS)
    return { status: false, reason: 'Published', message: 'Changes are published without delay.' }
  const message = `The oldest unpublished change was made ${lagText(publishLagMs)} ago. Check that NATS is up and has space.`
  return { status: true, reason: 'WaitingForNats', message }
}

/** Formats a duration as kubectl does: `12s`, `3m`, `2h`. */
export function lagText(ms: number): string {
  if (ms < MINUTE_MS) return `${Math.max(0, Math.floor(ms / SECOND_MS))}s`
  return ms < HOUR_MS ? `${Math.floor(ms / MINUTE_MS)}m` : `${Math.floor(ms / HOUR_MS)}h`
}

/** Formats a Kubernetes timestamp, which has whole seconds. */
export function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d{3}Z$/, 'Z')
}

/** These faults often end without intervention, for example when related resources are applied together. */
const TRANSIENT = ['NoAnswer', 'NoTable', 'NoStream', 'NoSecret', 'WaitingForBackup', 'PeerUnavailable']

/**
 * Returns Ready with Reconciling and Stalled, which Flux, `helm --wait` and other users of kstatus read. Exactly one of
 * the three is true.
 */
export function readiness(ready: Finding, isFault = false): { [type: string]: Finding } {
  const isPending = ready.status !== true
  const isStalled = isPending && isFault && !TRANSIENT.includes(ready.reason)
  const finding = (status: boolean) => ({ status, reason: ready.reason, message: status ? ready.message : '' })
  return { Ready: ready, Reconciling: finding(isPending && !isStalled), Stalled: finding(isStalled) }
}

export function conditionOf({ status }: CustomResource, type: string): Condition | undefined {
  return status?.conditions?.find(condition => condition.type === type)
}
