import { Periodic } from '../../../base/async/periodic.ts'
import { SingleFlight } from '../../../base/async/single-flight.ts'
import type { AccessDeps } from '../directory.ts'
import type { AuditEntry, AuditLevel, AuditSink } from './audit-log.ts'

/** Stores a batch of entries. If it fails, it gets the same entries again later. */
export type Deliver = (entries: AuditEntry[]) => Promise<void>

const FLUSH_MS = 100
const BATCH_ENTRIES = 250
export const MAX_PENDING_ENTRIES = 20_000

/** Delivers entries in the background, so that a slow or failed destination never delays a request. */
export class BufferedSink implements AuditSink {
  readonly level: AuditLevel
  dropped = 0
  readonly #logger: AccessDeps['logger']
  readonly #deliver: Deliver
  readonly #pending: AuditEntry[] = []
  readonly #flushing = new SingleFlight(() => this.#flush())
  readonly #timer: Periodic
  #isFailing = false

  constructor({ clock, logger }: Pick<AccessDeps, 'clock' | 'logger'>, level: AuditLevel, deliver: Deliver) {
    this.level = level
    this.#logger = logger
    this.#deliver = deliver
    this.#timer = new Periodic(clock, FLUSH_MS, () => this.#flushing.run())
    this.#timer.start()
  }

  write(entry: AuditEntry): void {
    if (this.#pending.length < MAX_PENDING_ENTRIES) this.#pending.push(entry)
    else this.dropped += 1
  }

  close(): Promise<void> {
    this.#timer.stop()
    return this.#flushing.run()
  }

  async #flush(): Promise<void> {
    try {
      for (let remaining = this.#pending.length; remaining > 0; remaining -= BATCH_ENTRIES) {
        const batch = this.#pending.slice(0, BATCH_ENTRIES)
        await this.#deliver(batch)
        this.#pending.splice(0, batch.length)
        this.#isFailing = false
      }
    } catch (error) {
      const message = `Cannot write the audit log. Up to ${MAX_PENDING_ENTRIES} entries are kept and retried.`
      if (!this.#isFailing) this.#logger.error({ reason: (error as Error).message }, message)
      this.#isFailing = true
    }
  }
}
