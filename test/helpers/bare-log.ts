import type { Position } from '../../server/ports/log/log.ts'
import { RemoteLog } from '../../server/ports/log/remote-log.ts'

/** A remote log without a server. It has only what the adapters share. */
export class BareLog extends RemoteLog {
  protected readonly purge: (upTo: Position) => Promise<void>

  constructor(purge: (upTo: Position) => Promise<void>) {
    super()
    this.purge = purge
  }

  async poll(): Promise<void> {}

  async close(reason: string): Promise<void> {
    this.finish(reason)
  }
}
