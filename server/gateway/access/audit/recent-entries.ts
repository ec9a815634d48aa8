import { deflateSync, inflateSync } from 'node:zlib'
import { Periodic } from '../../../base/async/periodic.ts'
import { SingleFlight } from '../../../base/async/single-flight.ts'
import { RECENT_AUDIT } from '../../../ports/metadata/keys.ts'
import type { MetadataEntry } from '../../../ports/metadata/metadata.ts'
import type { AccessDeps } from '../directory.ts'
import type { AuditEntry, AuditSink } from './audit-log.ts'

const FLUSH_MS = 10_000
const KEPT_PER_KIND = 100

/**
 * Keeps the cluster's latest refusals and control-plane changes in one metadata record, so that any server can show
 * them. The record is compressed and written rarely, because etcd keeps every revision until it is compacted.
 */
export class RecentEntries implements AuditSink {
  readonly level = 'control'
  readonly dropped = 0
  readonly #deps: AccessDeps
  readonly #flushing = new SingleFlight(() => this.#flush())
  readonly #timer: Periodic
  #pending: AuditEntry[] = []

  constructor(deps: AccessDeps) {
    this.#deps = deps
    this.#timer = new Periodic(deps.clock, FLUSH_MS, () => this.#flushing.run())
  }

  write(entry: AuditEntry): void {
    this.#timer.start()
    if (this.#pending.push(entry) > 10 * KEPT_PER_KIND) this.#pending = latest(this.#pending)
  }

  /** Returns the newest entry first. Errors: MetadataUnavailable. */
  async read(): Promise<AuditEntry[]> {
    const pending = this.#pending
    return latest([...decode(await this.#deps.metadata.get(RECENT_AUDIT)), ...pending]).reverse()
  }

  close(): Promise<void> {
    this.#timer.stop()
    return this.#flushing.run()
  }

  /** After a conflict or a failure, the entries stay pending until the next run. */
  async #flush(): Promise<void> {
    if (this.#pending.length === 0) return
    const { metadata, logger } = this.#deps
    try {
      const stored = await metadata.get(RECENT_AUDIT)
      const batch = new Set(this.#pending)
      const value = encode(latest([...decode(stored), ...batch]))
      if (
        await metadata.commit({
          guards: [{ key: RECENT_AUDIT, version: stored?.version ?? 0 }],
          puts: [{ key: RECENT_AUDIT, value }],
        })
      )
        this.#pending = this.#pending.filter(entry => !batch.has(entry))
    } catch (error) {
      logger.debug({ err: error }, 'Cannot share recent audit entries with other servers')
    }
  }
}

/** Refusals and changes are limited separately, so that a flood of refusals cannot hide a change. */
function latest(entries: AuditEntry[]): AuditEntry[] {
  const distinct = new Map(entries.map(entry => [`${entry.requestId} ${entry.action} ${entry.resource}`, entry]))
  const sorted = [...distinct.values()].sort((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)))
  const kinds = Map.groupBy(sorted, ({ result }) => result === 'denied' || result === 'unauthenticated')
  const kept = new Set([...kinds.values()].flatMap(kind => kind.slice(-KEPT_PER_KIND)))
  return sorted.filter(entry => kept.has(entry))
}

function encode(entries: AuditEntry[]): string {
  return JSON.stringify(deflateSync(JSON.stringify(entries)).toString('base64'))
}

function decode(stored: MetadataEntry | undefined): AuditEntry[] {
  return stored ? JSON.parse(inflateSync(Buffer.from(JSON.parse(stored.value), 'base64')).toString()) : []
}
