/** The audit log records access decisions. Entries contain no item keys, item values, statements or secrets. */
import type { AccessDecision } from '../authorizer.ts'
import type { Caller } from '../caller.ts'
import { ACCOUNT_ID } from '../records.ts'

export type AuditResult = 'allowed' | 'denied' | 'unauthenticated' | 'unverified'

export type AuditEntry = {
  time: string
  requestId: string
  operation: string
  result: AuditResult
  sourceIp: string
  accessKeyId?: string
  account?: string
  principal?: string
  /** The service account behind a web identity. */
  subject?: string
  /** The long-term key that the caller's session descends from. */
  originAccessKeyId?: string
  /** The session that the request starts. Its own requests have these values as `accessKeyId` and `principal`. */
  sessionAccessKeyId?: string
  sessionPrincipal?: string
  action?: string
  resource?: string
  /** The owner of the resource, if that is not `account`. */
  resourceAccount?: string
  /** The kind of policy that decided, and the Sid or position of its statement. */
  policy?: string
  statement?: string
  /** The reason for a denial, or the error code of a failed authentication. */
  reason?: string
}

/** Each level includes the previous one. Refusals are recorded at every level. */
export const AUDIT_LEVELS = ['control', 'writes', 'all'] as const
export type AuditLevel = (typeof AUDIT_LEVELS)[number]

export interface AuditSink {
  readonly level: AuditLevel
  /** Counts the entries that were lost because the destination failed or was too slow. */
  readonly dropped: number
  /** It must neither block nor throw. */
  write(entry: AuditEntry): void
  close(): Promise<void>
}

const READS = /:(Get(?!SessionToken)|BatchGet|Query|Scan|Search|PartiQLSelect|ConditionCheck|Describe|List|Read)/
const WRITES = /Item$|:PartiQL/
const MAX_FIELD_LENGTH = 640

export class AuditLog {
  /** Counts requests by result, whether or not a sink records them. */
  readonly counts: Record<AuditResult, number> = { allowed: 0, denied: 0, unauthenticated: 0, unverified: 0 }
  readonly sinks: AuditSink[]
  readonly #sinksByAction = new Map<string, AuditSink[]>()

  constructor(sinks: AuditSink[]) {
    this.sinks = sinks
  }

  /** Writes one entry for each distinct action, resource and statement. `details` override the caller's fields. */
  allowed(caller: Caller, verdicts: AccessDecision[], details?: Partial<AuditEntry>): void {
    const result = details?.result ?? (caller.credential ? 'allowed' : 'unverified')
    this.counts[result] += 1
    let written: Set<string> | undefined
    for (const verdict of verdicts) {
      const { action, resource } = verdict.permission
      const sinks = this.#sinksFor(action)
      if (sinks.length === 0) continue
      const key = `${action} ${resource.arn} ${verdict.decision?.statement}`
      written ??= new Set()
      if (written.has(key)) continue
      written.add(key)
      const entry = Object.assign(entryOf(caller, result, verdict), details)
      for (const sink of sinks) sink.write(entry)
    }
  }

  denied(caller: Caller, verdict: AccessDecision, details?: Partial<AuditEntry>): void {
    this.#refused({ ...entryOf(caller, 'denied', verdict), ...details })
  }

  unauthenticated(caller: Caller, code: string): void {
    this.#refused({ ...entryOf(caller, 'unauthenticated'), account: undefined, reason: code })
  }

  async close(): Promise<void> {
    await Promise.all(this.sinks.map(sink => sink.close()))
  }

  #refused(entry: AuditEntry): void {
    this.counts[entry.result] += 1
    for (const sink of this.sinks) sink.write(entry)
  }

  #sinksFor(action: string): AuditSink[] {
    const cached = this.#sinksByAction.get(action)
    if (cached) return cached
    const sinks = this.sinks.filter(({ level }) => AUDIT_LEVELS.indexOf(level) >= AUDIT_LEVELS.indexOf(levelOf(action)))
    this.#sinksByAction.set(action, sinks)
    return sinks
  }
}

/** Returns the accounts that may see the entry: the caller's, and the owner's if it used another account's resource. */
export function recipientsOf({ account = 'unknown', resourceAccount }: AuditEntry): string[] {
  return resourceAccount === undefined || resourceAccount === account ? [account] : [account, resourceAccount]
}

function levelOf(action: string): AuditLevel {
  if (READS.test(action)) return 'all'
  return WRITES.test(action) ? 'writes' : 'control'
}

function entryOf(caller: Caller, result: AuditResult, verdict?: AccessDecision): AuditEntry {
  const { request, credential } = caller
  const newSession = result === 'denied' ? undefined : caller.newSession
  const owner = verdict?.permission.resource.account
  return {
    time: new Date(caller.time).toISOString(),
    requestId: request.id,
    operation: request.operation,
    result,
    sourceIp: request.sourceIp,
    accessKeyId: credential?.accessKeyId ?? masked(caller.accessKeyId),
    account: caller.account,
    principal: credential?.principal.arn,
    subject: credential?.session?.subject,
    originAccessKeyId: credential?.session?.origin?.accessKeyId,
    sessionAccessKeyId: newSession?.accessKeyId,
    sessionPrincipal: newSession?.arn,
    action: verdict?.permission.action,
    resource: verdict?.permission.resource.arn.slice(0, MAX_FIELD_LENGTH),
    // The owner comes from an ARN in the request, and becomes part of a NATS subject.
    resourceAccount: owner !== undefined && owner !== caller.account && ACCOUNT_ID.test(owner) ? owner : undefined,
    policy: verdict?.decision?.policy,
    statement: verdict?.decision?.statement?.slice(0, MAX_FIELD_LENGTH),
    reason: verdict?.denial,
  }
}

/** An unverified key ID that is longer than a generated one may be a secret in the wrong variable. */
function masked(accessKeyId: string | undefined): string | undefined {
  return accessKeyId !== undefined && accessKeyId.length > 20 ? `${accessKeyId.slice(0, 4)}...` : accessKeyId
}
